import { type Id, isId } from "../../base/mod.ts";
import type { DialRoute } from "../../lib/tls/mod.ts";
import type { ManagerRecord } from "../../model/mod.ts";
import { Header, isDialable } from "../mod.ts";

/** Maximum number of leaders whose addresses are remembered from redirects. */
const MAX_NAMED = 8;
/** Maximum number of addresses that are taken from one redirect. */
const MAX_NAMED_ADDRESSES = 8;

/** Where a manager is. */
export type ManagerPlace = Omit<ManagerRecord, "keys">;

/**
 * The address under which a dialer knows a manager. Managers of different sites may have the same address of their own,
 * but then they have public ones.
 */
export function dialAddressOf({ address, publicAddresses }: ManagerPlace): string {
  return publicAddresses?.[0] ?? address;
}

/** The value of `Header.leaderPlace` for this leader. */
export function formatLeaderPlace({ id, publicAddresses = [] }: ManagerPlace): string {
  return [id, ...publicAddresses].join(",");
}

/**
 * Knows all addresses at which a manager may answer: its own, its public ones, those of redirects, and the one that a
 * person has given. None of them needs trust, because the certificate tells who answers.
 */
export class ManagerRoutes {
  readonly #managers: () => readonly ManagerPlace[];
  readonly #given: () => string | undefined;
  /** Leaders as redirects have named them, oldest first. */
  readonly #named = new Map<Id, ManagerPlace>();

  /** `given` is the address of a join or a login. It may lead to any of the managers, now or later. */
  constructor(
    managers: () => readonly ManagerPlace[],
    given: () => string | undefined = () => undefined,
  ) {
    this.#managers = managers;
    this.#given = given;
  }

  /** For a dialer. Null: the address is all that is known. */
  routeOf(address: string): DialRoute | null {
    const known = this.#managers();
    const manager = [...known, ...this.#named.values()].find((one) =>
      dialAddressOf(one) === address
    );
    if (manager === undefined) return null;
    const places = [manager, this.#named.get(manager.id) ?? manager];
    const given = this.#given() ?? address;
    const addresses = new Set([
      ...places.flatMap((place) => [...place.publicAddresses ?? [], place.address]),
      given,
    ]);
    if (addresses.size === 1 && manager.publicAddresses === undefined) return null;
    const isOther = (id: Id) => known.some((one) => one.id === id);
    return { id: manager.id, addresses: [...addresses], isOther };
  }

  /** The address to which an answer redirects; null if it is no redirect, or names no leader. */
  redirectIn(
    { status, headers }: { readonly status: number; readonly headers: Headers },
  ): string | null {
    return status === 421 ? this.leaderIn(headers) : null;
  }

  /** The address to dial for the leader that an answer names; null if it names none. */
  leaderIn(headers: Headers): string | null {
    const address = headers.get(Header.leader);
    const [id = "", ...said] = headers.get(Header.leaderPlace)?.split(",") ?? [];
    if (address === null || !isId(id) || ![address, ...said].every(isDialable)) return address;
    const publicAddresses = said.slice(0, MAX_NAMED_ADDRESSES);
    const named = { id, address, ...(said.length > 0 && { publicAddresses }) };
    this.#named.delete(id);
    const recorded = this.#managers().find((manager) => manager.id === id);
    const hasOthers = said.length > 0 || recorded?.publicAddresses !== undefined ||
      this.#given() !== undefined;
    if (!hasOthers) return address;
    this.#named.set(id, named);
    const [oldest = id] = this.#named.keys();
    if (this.#named.size > MAX_NAMED) this.#named.delete(oldest);
    return dialAddressOf(recorded ?? named);
  }
}
