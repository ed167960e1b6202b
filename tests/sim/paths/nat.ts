import type { Prng } from "../esp/prng.ts";

/** How long a router remembers a flow without packets. This is the shortest time that clouds have. */
export const FORGET_MS = 30_000;

/** `one-to-one` lets everything in. The others let in only what comes from where a packet went. */
export type NatKind = "one-to-one" | "masquerade" | "random";

interface Flow {
  readonly inside: string;
  readonly remote: string;
  /** That of the uplink on which it began. */
  readonly address: string;
  /** Null: it began while the router had no rules, and is never translated. */
  readonly port: number | null;
  usedAtMs: number;
}

/** One translating router, after Linux's conntrack. Places are `address:port`. */
export class Nat {
  /** False: it forwards without translating, as a router does for a moment when it boots. */
  hasRules = true;
  /** The place inside to which an opened port leads, by that port. */
  readonly forwarded = new Map<number, string>();
  /** The address of a second uplink, and whether a new flow takes that. */
  backup: { readonly address: string; isChosen: () => boolean } | null = null;
  /** Packets on the second uplink, in both directions. */
  backupPackets = 0;
  #flows: Flow[] = [];

  /** @param target the address behind a `one-to-one` router */
  constructor(
    readonly kind: NatKind,
    public address: string,
    readonly prng: Prng,
    readonly target = "",
  ) {}

  /** The source that the outside sees; null: it is private, and the provider drops it. */
  outward(inside: string, remote: string, nowMs: number): string | null {
    let port = Number(inside.split(":")[1]);
    if (this.kind === "one-to-one") return `${this.address}:${port}`;
    let flow = this.#find(nowMs, (one) => one.inside === inside && one.remote === remote);
    if (flow === undefined) {
      const isTaken = () =>
        this.#find(nowMs, (one) => one.port === port && one.remote === remote) !== undefined;
      if (this.kind === "random") port = 1024 + this.prng.below(64_000);
      while (isTaken()) port = 1024 + this.prng.below(64_000);
      const { address } = this.backup?.isChosen() ? this.backup : this;
      flow = this.#add({
        inside,
        remote,
        address,
        port: this.hasRules ? port : null,
        usedAtMs: nowMs,
      });
    }
    flow.usedAtMs = nowMs;
    if (flow.address !== this.address) this.backupPackets++;
    return flow.port === null ? null : `${flow.address}:${flow.port}`;
  }

  /** The destination inside; null: it is dropped. */
  inward(remote: string, to: string, nowMs: number): string | null {
    const [address, port] = to.split(":");
    if (address !== this.address && address !== this.backup?.address) return null;
    if (this.kind === "one-to-one") return `${this.target}:${port}`;
    const inside = this.forwarded.get(Number(port));
    const flow = this.#find(
      nowMs,
      (one) => one.address === address && one.port === Number(port) && one.remote === remote,
    ) ??
      (inside === undefined
        ? undefined
        : this.#add({ inside, remote, address, port: Number(port), usedAtMs: nowMs }));
    if (flow === undefined) return null;
    flow.usedAtMs = nowMs;
    if (flow.address !== this.address) this.backupPackets++;
    return flow.inside;
  }

  forget(): void {
    this.#flows = [];
  }

  #add(flow: Flow): Flow {
    const isKept = ({ usedAtMs }: Flow) => flow.usedAtMs - usedAtMs < FORGET_MS;
    this.#flows = [flow, ...this.#flows.filter(isKept)];
    return flow;
  }

  #find(nowMs: number, matches: (flow: Flow) => boolean): Flow | undefined {
    return this.#flows.find((flow) => nowMs - flow.usedAtMs < FORGET_MS && matches(flow));
  }
}
