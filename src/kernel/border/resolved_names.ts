import { Cidr, type Id, IpAddress, type IpFamily } from "../../base/mod.ts";
import { metadataPrefixes } from "../../protocol/mod.ts";

/** Maximum TTL of an answer that opens an address. Workloads are told no longer one. */
export const MAX_TTL_SECONDS = 3600;
/** How long an address stays open after its TTL. Programs use answers that have expired. */
const GRACE_MS = 5 * 60_000;
/** Maximum number of pairs of a name and an address for one workload. */
const MAX_RESOLVED = 4096;
/** Maximum number of refused names that wait to be counted, for one workload. */
const MAX_REFUSED = 256;
/** Maximum number of names to which answers have led one workload, and of the names that have led to one. */
const MAX_LEADS = { targets: 1024, origins: 16 };
/** The labels with which the name of an SRV record begins (RFC 2782). */
const SERVICE = /^_[^.]+\._(tcp|udp)\./;

/** No name opens these: this host, links, groups, and the clouds' metadata services. */
const NEVER_BY_NAME: readonly Cidr[] = [
  ...["0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/64", "fe80::/10", "ff00::/8"],
  ...metadataPrefixes(),
].map((one) => Cidr.parse(one));

/** An address in an answer of DNS. */
export interface ResolvedAddress {
  readonly address: IpAddress;
  readonly ttlSeconds: number;
}

/** What a name server outside has answered. */
export interface OutsideAnswer {
  /** That of the question. */
  readonly name: string;
  /** Null: the question was not for an address. */
  readonly family: IpFamily | null;
  /** Also those at the end of its CNAMEs. */
  readonly addresses: readonly ResolvedAddress[];
  /** The names to which its records of CNAME, SRV and MX lead. */
  readonly targets: readonly { readonly name: string; readonly ttlSeconds: number }[];
  readonly hasRecords: boolean;
}

/** An address that a workload has got. */
export interface Resolution {
  /** The name whose rules open it. If only the kernel has told, it is the pattern of the rule. */
  readonly name: string;
  /** The name that was asked for: the same, or one to which that has led. */
  readonly asked: string;
  readonly address: IpAddress;
  readonly untilMs: number;
  /** It is in the latest answer, and so does not expire: many programs ask only once. */
  readonly isLatest: boolean;
}

/** {@linkcode ResolvedNames} as JSON. Each number is a time that is left, in milliseconds. */
export interface SavedNames {
  readonly resolved:
    readonly (readonly [name: string, asked: string, address: string, number, isLatest: boolean])[];
  readonly leads: readonly (readonly [target: string, origin: string, number])[];
}

/** Whether an answer of DNS may open this address on any host. */
export function mayOpenByName(address: IpAddress): boolean {
  return !NEVER_BY_NAME.some((prefix) => prefix.contains(address));
}

/** What one workload has asked for. Names without a rule are kept too: counts show them, and a new rule opens them at once. */
export class ResolvedNames {
  /** How often each name was refused, or would have been, since that was last counted. */
  readonly refused = new Map<string, number>();
  /** Whether it has got or lost something since it was saved. */
  hasChanged = false;
  /** By {@linkcode keyOf}, the latest last. */
  readonly #resolved = new Map<string, Resolution>();
  /** The keys of the latest answer, by its name and family. */
  readonly #latest = new Map<string, Set<string>>();
  /** By target and origin: until when the first has the rules of the second. The latest come last. */
  readonly #leads = new Map<string, Map<string, number>>();

  get all(): readonly Resolution[] {
    return [...this.#resolved.values()];
  }

  /** Whether {@linkcode expire} must run before the next addition. */
  get isFull(): boolean {
    return this.#resolved.size >= MAX_RESOLVED;
  }

  /** The names whose rules count for a name: itself, the domain of an SRV record, and those whose answers have led to it. */
  originsOf(name: string, nowMs: number): readonly string[] {
    const leading = [...this.#leads.get(name) ?? []].filter(([, untilMs]) => untilMs > nowMs);
    return [...new Set([name, name.replace(SERVICE, ""), ...leading.map(([origin]) => origin)])];
  }

  /** Notes where an answer leads. The addresses of the one before it can expire from now on. */
  beginAnswer({ name, family, addresses, targets }: OutsideAnswer, nowMs: number): void {
    const staying = new Set(addresses.map(({ address }) => `${address}`));
    for (const key of this.#latest.get(`${name} ${family}`) ?? []) {
      const one = this.#resolved.get(key);
      if (one !== undefined && !staying.has(`${one.address}`)) {
        this.#put({ ...one, isLatest: false });
      }
    }
    // A rule for the name of an SRV record is one for that query alone.
    const origins = this.originsOf(name, nowMs).filter((one) => !SERVICE.test(one));
    for (const { name: target, ttlSeconds } of targets) {
      for (const origin of origins) {
        this.#lead(target, origin, nowMs + ttlSeconds * 1000 + GRACE_MS);
      }
    }
  }

  /** A later answer never shortens an earlier one. @returns false: there is no room */
  add(
    name: string,
    { address, ttlSeconds }: ResolvedAddress,
    nowMs: number,
    { asked = name, isLatest = false }: Partial<Pick<Resolution, "asked" | "isLatest">> = {},
  ): boolean {
    const one = { name, asked, address, untilMs: nowMs + ttlSeconds * 1000 + GRACE_MS, isLatest };
    const before = this.#resolved.get(keyOf(one));
    if (before === undefined && this.isFull) return false;
    this.#put({ ...one, untilMs: Math.max(before?.untilMs ?? -Infinity, one.untilMs) });
    return true;
  }

  refuse(name: string): void {
    const count = this.refused.get(name);
    if (count !== undefined || this.refused.size < MAX_REFUSED) {
      this.refused.set(name, (count ?? 0) + 1);
    }
  }

  /** The addresses that {@linkcode expire} may ask about. */
  due(nowMs: number): readonly IpAddress[] {
    return this.all.filter((one) => this.isFull || hasExpired(one, nowMs)).map(({ address }) =>
      address
    );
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
      if (!hasExpired(one, nowMs) && this.#resolved.size <= most) continue;
      if (isInUse(one.address)) {
        const right = `${one.address} ${rulesOf(one.name)}`;
        this.#delete(kept.get(right) ?? "");
        kept.set(right, key);
        this.#resolved.set(key, { ...one, untilMs: Math.max(one.untilMs, nowMs + GRACE_MS) });
      } else this.#delete(key);
    }
    return this.#resolved.size < size;
  }

  save(nowMs: number): SavedNames {
    this.hasChanged = false;
    const left = (untilMs: number): number => Math.max(0, Math.round(untilMs - nowMs));
    return {
      resolved: this.all.map((
        one,
      ) => [one.name, one.asked, `${one.address}`, left(one.untilMs), one.isLatest]),
      leads: [...this.#leads].flatMap(([target, origins]) =>
        [...origins].map(([origin, untilMs]) => [target, origin, left(untilMs)] as const)
      ),
    };
  }

  /** A repeated answer is not saved, so each gets its grace again. */
  restore({ resolved, leads }: SavedNames, nowMs: number): void {
    for (const [name, asked, address, leftMs, isLatest] of resolved) {
      this.#put({
        name,
        asked,
        address: IpAddress.parse(address),
        untilMs: nowMs + Math.max(leftMs, GRACE_MS),
        isLatest,
      });
    }
    for (const [target, origin, leftMs] of leads) this.#lead(target, origin, nowMs + leftMs);
    this.hasChanged = false;
  }

  #put(one: Resolution): void {
    const [key, hadChanged] = [keyOf(one), this.hasChanged];
    const isSame = this.#resolved.get(key)?.isLatest === one.isLatest;
    this.#delete(key);
    this.#resolved.set(key, one);
    if (one.isLatest) {
      this.#latest.set(
        questionOf(one),
        (this.#latest.get(questionOf(one)) ?? new Set<string>()).add(key),
      );
    }
    this.hasChanged = hadChanged || !isSame;
  }

  #delete(key: string): void {
    const one = this.#resolved.get(key);
    if (one === undefined) return;
    this.#resolved.delete(key);
    const others = this.#latest.get(questionOf(one));
    if (others?.delete(key) && others.size === 0) this.#latest.delete(questionOf(one));
    this.hasChanged = true;
  }

  #lead(target: string, origin: string, untilMs: number): void {
    const origins = this.#leads.get(target) ?? new Map<string, number>();
    this.hasChanged ||= !origins.has(origin);
    setLatest(
      origins,
      origin,
      Math.max(untilMs, origins.get(origin) ?? -Infinity),
      MAX_LEADS.origins,
    );
    setLatest(this.#leads, target, origins, MAX_LEADS.targets);
  }
}

/** The names of all workloads, also of those without a border: a later `deny` must not cut their connections. They follow a workload that joins and leaves networks. */
export class WorkloadNames {
  readonly #byEndpoint = new Map<Id, ResolvedNames>();

  get isEmpty(): boolean {
    return this.#byEndpoint.size === 0;
  }

  /** Gives all endpoints of each workload the same names. */
  keep(workloads: readonly { readonly endpoints: readonly { readonly id: Id }[] }[]): void {
    for (const { endpoints } of workloads) {
      const [names = new ResolvedNames()] = endpoints.flatMap(({ id }) =>
        this.#byEndpoint.get(id) ?? []
      );
      for (const { id } of endpoints) this.#byEndpoint.set(id, names);
    }
  }

  /** Forgets all other endpoints. */
  retain(endpointIds: ReadonlySet<Id>): void {
    for (const id of this.#byEndpoint.keys()) if (!endpointIds.has(id)) this.#byEndpoint.delete(id);
  }

  of({ id }: { readonly id: Id }): ResolvedNames {
    const names = this.#byEndpoint.get(id) ?? new ResolvedNames();
    this.#byEndpoint.set(id, names);
    return names;
  }

  /** Each workload once, by one of its endpoints. @param only absent: all */
  save(
    nowMs: number,
    only?: readonly { readonly id: Id }[],
  ): readonly (readonly [Id, SavedNames])[] {
    const all = only?.map((one) => [one.id, this.of(one)] as const) ?? [...this.#byEndpoint];
    const ids = new Map(all.toReversed().map(([id, names]) => [names, id]));
    return [...ids].map(([names, id]) => [id, names.save(nowMs)]);
  }
}

function keyOf({ name, asked, address }: Resolution): string {
  return `${name} ${asked} ${address}`;
}

function questionOf({ asked, address }: Resolution): string {
  return `${asked} ${address.family}`;
}

function hasExpired({ isLatest, untilMs }: Resolution, nowMs: number): boolean {
  return !isLatest && untilMs <= nowMs;
}

/** Puts an entry last, and drops the first if there are too many. */
function setLatest<Value>(map: Map<string, Value>, key: string, value: Value, most: number): void {
  map.delete(key);
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > most) map.delete(oldest);
}
