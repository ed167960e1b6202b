/**
 * Hosts behind routers on one internet, in simulated time. The hosts run the real `PathFinder`. Packets of workloads
 * follow only the entries that it has written, through the same routers as its datagrams.
 *
 * @module
 */
import { Prng } from "../esp/prng.ts";
import { type Frame, Host } from "./host.ts";
import { Nat, type NatKind } from "./nat.ts";

export type LanKind = "public" | NatKind | "double";

/** Hosts that reach each other at their own addresses. */
export interface Lan {
  /** From the inside out. */
  readonly nats: readonly Nat[];
  /** To the middle of the internet. */
  delayMs: number;
}

export interface Weather {
  /** Share of the packets that the internet loses. */
  readonly loss: number;
  /** Maximum extra delay of a packet. It reorders them. */
  readonly jitterMs: number;
}

/** A datagram of an agent as it has reached a host. */
export interface Recorded {
  readonly bytes: Uint8Array;
  readonly from: string;
  readonly to: Host;
}

/** Packets that a workload sends at a steady pace. */
export interface Stream {
  sent: number;
  arrived: number;
  /** The longest time without an arrival since the last call. */
  takeSilenceMs(): number;
  stop(): void;
}

export class World {
  readonly prng: Prng;
  readonly hosts: Host[] = [];
  nowMs = 0;
  weather: Weather = { loss: 0, jitterMs: 0 };
  onDatagram: (recorded: Recorded) => void = () => {};
  /** By time, the next one last. */
  readonly #events: { readonly atMs: number; readonly run: () => void }[] = [];
  readonly #cuts = new Set<readonly [from: Host, to: Host, what: "all" | "packets"]>();
  #addresses = 0;

  constructor(readonly seed: number) {
    this.prng = new Prng(seed);
  }

  newAddress(): string {
    this.#addresses++;
    return `198.18.${this.#addresses >> 8}.${this.#addresses & 255}`;
  }

  /** All LANs behind routers have the same private addresses. */
  lan(kind: LanKind, delayMs = 10): Lan {
    const nat = (one: NatKind, address: string) => new Nat(one, address, this.prng, "192.168.1.2");
    if (kind === "public") return { nats: [], delayMs };
    if (kind !== "double") return { nats: [nat(kind, this.newAddress())], delayMs };
    return {
      nats: [nat("masquerade", "100.64.0.2"), nat("masquerade", this.newAddress())],
      delayMs,
    };
  }

  add(where: LanKind | Lan, { isRelay = false, delayMs = 10 } = {}): Host {
    const lan = typeof where === "string" ? this.lan(where, delayMs) : where;
    const address = lan.nats.length === 0
      ? this.newAddress()
      : `192.168.1.${2 + this.hosts.filter((one) => one.lan === lan).length}`;
    const host = new Host(this, this.hosts.length + 1, lan, address, isRelay);
    this.hosts.push(host);
    return host;
  }

  publicAddressOf({ lan, address }: Host): string {
    return lan.nats.at(-1)?.address ?? address;
  }

  /** Lets these hosts share a network. */
  share(...hosts: readonly Host[]): void {
    for (const one of hosts) for (const other of hosts) if (one !== other) one.peers.add(other);
  }

  /** Starts all agents, each at a time of its own within `spreadMs`. */
  start(spreadMs = 200): void {
    for (const host of this.hosts) this.after(this.prng.below(spreadMs), () => host.startAgent());
    this.run(spreadMs);
  }

  /** The leader tells all hosts the present keys and addresses. */
  project(): void {
    for (const host of this.hosts) this.after(this.prng.below(200), () => host.project());
  }

  /** The provider gives the host's outermost router a new address. */
  renumber({ lan }: Host): void {
    const nat = lan.nats.at(-1);
    if (nat === undefined) throw new Error("The host has no router");
    nat.address = this.newAddress();
    nat.forget();
  }

  /** Drops all between two hosts, or only the packets of workloads. @returns what mends it */
  cut(one: Host, other: Host, what: "all" | "packets" = "all"): () => void {
    const mends = [this.cutOneWay(one, other, what), this.cutOneWay(other, one, what)];
    return () => mends.forEach((mend) => mend());
  }

  /** `packets`: the agents' datagrams still pass. */
  cutOneWay(from: Host, to: Host, what: "all" | "packets" = "all"): () => void {
    const cut = [from, to, what] as const;
    this.#cuts.add(cut);
    return () => void this.#cuts.delete(cut);
  }

  send(sender: Host, source: string, to: string, payload: Uint8Array | Frame): void {
    if (!sender.isOn) return;
    const { lan } = sender;
    if (to.startsWith("192.168.")) {
      return this.after(0.2, () => this.#deliver(sender, lan, source, to, payload));
    }
    const from = lan.nats.reduce<string | null>(
      (inside, nat) => inside && nat.outward(inside, to, this.nowMs),
      source,
    );
    if (from === null) return;
    const [address] = to.split(":");
    const target = this.hosts.find((host) =>
      address === this.publicAddressOf(host) || host.aliases.includes(address) ||
      address === host.lan.nats.at(-1)?.backup?.address
    )?.lan;
    // No router turns packets back into its own network.
    if (
      target === undefined || (target === lan && lan.nats.length > 0) ||
      this.prng.chance(this.weather.loss)
    ) return;
    this.after(lan.delayMs + target.delayMs + this.prng.below(this.weather.jitterMs + 1), () => {
      let inside: string | null = to;
      for (const nat of target.nats.toReversed()) inside &&= nat.inward(from, inside, this.nowMs);
      if (inside !== null) this.#deliver(sender, target, from, inside, payload);
    });
  }

  /** Sends a packet every `everyMs`. */
  stream(from: Host, to: Host, everyMs = 50): Stream {
    let [lastAtMs, longestMs, isStopped] = [this.nowMs, 0, false];
    const note = () => {
      longestMs = Math.max(longestMs, this.nowMs - lastAtMs);
      lastAtMs = this.nowMs;
    };
    const stream: Stream = {
      sent: 0,
      arrived: 0,
      takeSilenceMs: () => {
        note();
        const silenceMs = longestMs;
        longestMs = 0;
        return silenceMs;
      },
      stop: () => void (isStopped = true),
    };
    const next = () => {
      if (isStopped) return;
      stream.sent++;
      from.sendTo(to, () => {
        stream.arrived++;
        note();
      });
      this.after(everyMs, next);
    };
    next();
    return stream;
  }

  /** Those of the pairs between which a single packet, sent now, is lost. */
  unreached(pairs: readonly (readonly [Host, Host])[] = this.pairs()): readonly string[] {
    const missing = new Set(pairs);
    for (const pair of pairs) pair[0].sendTo(pair[1], () => missing.delete(pair));
    this.run(1_000);
    return [...missing].map(([from, to]) => `${from.index} → ${to.index}`);
  }

  /** All peers, in both directions. */
  pairs(): readonly (readonly [Host, Host])[] {
    return this.hosts.flatMap((host) => [...host.peers].map((peer) => [host, peer] as const));
  }

  after(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs;
    this.#events.splice(this.#events.findLastIndex((event) => event.atMs > atMs) + 1, 0, {
      atMs,
      run,
    });
  }

  repeat(everyMs: number, run: () => void): void {
    const next = () => {
      run();
      this.after(everyMs, next);
    };
    this.after(this.prng.below(everyMs), next);
  }

  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    for (
      let next = this.#events.at(-1);
      next !== undefined && next.atMs <= endMs;
      next = this.#events.at(-1)
    ) {
      this.#events.pop();
      this.nowMs = next.atMs;
      next.run();
    }
    this.nowMs = endMs;
  }

  #deliver(sender: Host, lan: Lan, from: string, to: string, payload: Uint8Array | Frame): void {
    const [address] = to.split(":");
    const host = this.hosts.find((one) =>
      one.lan === lan && (one.address === address || one.aliases.includes(address))
    );
    if (host === undefined) return;
    for (const [one, other, what] of this.#cuts) {
      const isHit = what === "all" || !(payload instanceof Uint8Array);
      if (one === sender && other === host && isHit) return;
    }
    if (host.intercept?.(payload, from, to)) return;
    if (payload instanceof Uint8Array) this.onDatagram({ bytes: payload, from, to: host });
    host.receive(payload, from, to);
  }
}

/** Runs a scenario for several seeds, and names the seed of a failure. `PATHS_SEEDS` multiplies their number. */
export function forSeeds(count: number, scenario: (world: World) => void): void {
  const total = count * Number(Deno.env.get("PATHS_SEEDS") ?? 1);
  for (let seed = 1; seed <= total; seed++) {
    try {
      scenario(new World(seed));
    } catch (cause) {
      throw new Error(`Seed ${seed} fails`, { cause });
    }
  }
}

/** How the host sends to its peer: `direct`, `by node1`, `by node1, TCP` or `none`. */
export function wayOf(from: Host, to: Host): string {
  const path = from.pathTo(to);
  const way = path?.way === "relayed" ? `by ${path.relayId}` : path?.way ?? "unknown";
  return path?.isByTcp ? `${way}, TCP` : way;
}
