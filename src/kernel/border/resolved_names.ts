import { Cidr, type Id, type IpAddress } from "../../base/mod.ts";
import { LINK_LOCAL, METADATA } from "../gateway/mod.ts";

/** Maximum TTL of an answer that opens an address. Workloads are told no longer one. */
export const MAX_TTL_SECONDS = 3600;
/** How long an address stays open after its TTL. Programs use answers that have expired. */
const GRACE_MS = 5 * 60_000;
/** Maximum number of pairs of a name and an address for one workload. */
const MAX_RESOLVED = 4096;
/** Maximum number of refused names that are kept for one workload. */
const MAX_REFUSED = 64;

/** No name opens these: this host, links, groups, and the metadata of Alibaba, Azure, Oracle and other clouds. */
const NEVER_BY_NAME: readonly Cidr[] = [
  ...["0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/64", "fe80::/10", "ff00::/8"],
  ...["100.100.100.200/32", "168.63.129.16/32", "192.0.0.192/32", ...METADATA],
].map((one) => Cidr.parse(one)).concat(LINK_LOCAL);

/** An address in an answer of DNS. */
export interface ResolvedAddress {
  readonly address: IpAddress;
  readonly ttlSeconds: number;
}

/** An address that a workload has got for a name. */
export interface Resolution {
  /** After a restart of the agent, it is the pattern of the rule. */
  readonly name: string;
  readonly address: IpAddress;
  readonly untilMs: number;
}

/** Whether an answer of DNS may open this address on any host. */
export function mayOpenByName(address: IpAddress): boolean {
  return !NEVER_BY_NAME.some((prefix) => prefix.contains(address));
}

/** What one workload has asked for. Names without a rule are kept too: counts show them, and a new rule opens them at once. */
export class ResolvedNames {
  /** How often each name was refused, the latest last. */
  readonly refused = new Map<string, number>();
  /** By name and address, the latest last. */
  readonly #resolved = new Map<string, Resolution>();

  get all(): readonly Resolution[] {
    return [...this.#resolved.values()];
  }

  /** Whether {@linkcode expire} must run before the next addition. */
  get isFull(): boolean {
    return this.#resolved.size >= MAX_RESOLVED;
  }

  /** A later answer never shortens an earlier one. @returns false: there is no room */
  add(name: string, { address, ttlSeconds }: ResolvedAddress, nowMs: number): boolean {
    const key = `${name} ${address}`;
    const beforeMs = this.#resolved.get(key)?.untilMs ?? -Infinity;
    if (!this.#resolved.delete(key) && this.isFull) return false;
    const untilMs = Math.max(beforeMs, nowMs + ttlSeconds * 1000 + GRACE_MS);
    this.#resolved.set(key, { name, address, untilMs });
    return true;
  }

  refuse(name: string): void {
    const count = this.refused.get(name) ?? 0;
    this.refused.delete(name);
    this.refused.set(name, count + 1);
    const [oldest = name] = this.refused.keys();
    if (this.refused.size > MAX_REFUSED) this.refused.delete(oldest);
  }

  /**
   * Forgets what has expired, and the oldest quarter if it is full. An address that has a connection stays for each rule
   * that allows it. Many names can share it, so only the latest one is kept.
   *
   * @param rulesOf the same text for names that have the same rules
   * @returns whether anything has gone
   */
  expire(
    nowMs: number,
    isInUse: (address: IpAddress) => boolean,
    rulesOf: (name: string) => string,
  ): boolean {
    const { size } = this.#resolved;
    const most = this.isFull ? MAX_RESOLVED * 3 / 4 : size;
    const kept = new Map<string, string>();
    for (const [key, one] of this.#resolved) {
      if (one.untilMs > nowMs && this.#resolved.size <= most) continue;
      if (isInUse(one.address)) {
        const right = `${one.address} ${rulesOf(one.name)}`;
        this.#resolved.delete(kept.get(right) ?? "");
        kept.set(right, key);
        this.#resolved.set(key, { ...one, untilMs: Math.max(one.untilMs, nowMs + GRACE_MS) });
      } else this.#resolved.delete(key);
    }
    return this.#resolved.size < size;
  }
}

/** The names of all workloads. They follow a workload that joins and leaves networks. */
export class WorkloadNames {
  #byEndpoint = new Map<Id, ResolvedNames>();

  /** Forgets all other workloads. */
  keep(workloads: readonly { readonly endpoints: readonly { readonly id: Id }[] }[]): void {
    this.#byEndpoint = new Map(workloads.flatMap(({ endpoints }) => {
      const [names = new ResolvedNames()] = endpoints.flatMap(({ id }) =>
        this.#byEndpoint.get(id) ?? []
      );
      return endpoints.map(({ id }) => [id, names] as const);
    }));
  }

  of({ id }: { readonly id: Id }): ResolvedNames {
    return this.#byEndpoint.get(id) ?? new ResolvedNames();
  }
}
