import { isIP } from "node:net";
import { Backoff, type Clock, IpAddress } from "../../base/mod.ts";

/**
 * How long the addresses of a name are used before it is looked up again, if its host does not answer. The time doubles
 * while the answer stays the same.
 */
const PAUSES = { firstMs: 5_000, longestMs: 60_000 };
/**
 * Maximum number of names that are looked up at once. With a dead name server, each holds one of the runtime's 32 threads
 * for seconds, and netlink and timers need them, too.
 */
const MAX_AT_ONCE = 8;
/** Maximum number of addresses that are tried for one name, in each family. */
const MAX_PER_NAME = 4;

/** The IP addresses among these, without names, and without addresses that have a zone. */
export function ipsAmong(hosts: readonly string[]): readonly IpAddress[] {
  return hosts.filter((host) => isIP(host) !== 0 && !host.includes("%")).map((host) =>
    IpAddress.parse(host)
  );
}

/** Ports of {@linkcode PublicNames}. */
export interface PublicNamesOptions {
  readonly clock: Clock;
  /** The IP addresses of a name; none if it has none. Never rejects. */
  readonly lookUp: (name: string) => Promise<readonly string[]>;
  /** A name has different addresses now. */
  readonly onChange: () => void;
}

interface Known {
  addresses: readonly string[];
  readonly pauses: Backoff;
  /** `Infinity` while a question waits or is under way. */
  againAtMs: number;
}

/** The addresses of the hosts' public names. A name keeps its last ones of a family while the name server gives none. */
export class PublicNames {
  readonly #options: PublicNamesOptions;
  readonly #known = new Map<string, Known>();
  /** The names that wait for their turn, oldest first. */
  readonly #waiting = new Map<string, Known>();
  #asking = 0;

  constructor(options: PublicNamesOptions) {
    this.#options = options;
  }

  /** What is known now of a name or an address. A new name is looked up. */
  addressesOf(name: string): readonly string[] {
    if (isIP(name) !== 0) return ipsAmong([name]).map(String);
    if (!this.#known.has(name)) this.doubt(name);
    return this.#known.get(name)?.addresses ?? [];
  }

  /** The host of this name does not answer directly: it may have moved. */
  doubt(name: string): void {
    const { clock } = this.#options;
    const known = this.#known.get(name) ??
      { addresses: [], pauses: new Backoff(PAUSES), againAtMs: 0 };
    if (isIP(name) !== 0 || clock.monotonicMs() < known.againAtMs) return;
    this.#known.set(name, known);
    known.againAtMs = Infinity;
    this.#waiting.set(name, known);
    this.#askNext();
  }

  /** Forgets all other names. */
  keep(names: ReadonlySet<string>): void {
    for (const name of this.#known.keys()) {
      if (names.has(name)) continue;
      this.#known.delete(name);
      this.#waiting.delete(name);
    }
  }

  #askNext(): void {
    const [next] = this.#waiting;
    if (next === undefined || this.#asking >= MAX_AT_ONCE) return;
    const [name, known] = next;
    this.#waiting.delete(name);
    this.#asking++;
    void this.#options.lookUp(name).then((found) => {
      this.#asking--;
      this.#askNext();
      this.#take(known, found);
    });
  }

  #take(known: Known, found: readonly string[]): void {
    const { clock, onChange } = this.#options;
    const addresses = [4, 6].flatMap((family) => {
      const among = (all: readonly string[]) =>
        ipsAmong(all).filter((one) => one.family === family).map(String);
      const fresh = among(found).sort().slice(0, MAX_PER_NAME);
      return fresh.length > 0 ? fresh : among(known.addresses);
    });
    known.againAtMs = clock.monotonicMs() + known.pauses.next();
    if (addresses.join() === known.addresses.join()) return;
    known.pauses.reset();
    known.addresses = addresses;
    onChange();
  }
}
