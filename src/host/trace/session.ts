import { type Clock, IpAddress, pause } from "../../base/mod.ts";
import { endpointOfAlias } from "../../kernel/mod.ts";
import { getLink, getRoute } from "../../lib/netlink/mod.ts";
import { RawSender, SyscallError } from "../../lib/sys/mod.ts";
import type { SourceRoute, TracePlace, TraceSight, TraceWatch } from "../../model/mod.ts";
import { TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import { own } from "../machine/mod.ts";
import { readListeners } from "./net_files.ts";
import { answerPortOffset, encodeProbe, protocolOf } from "./packets.ts";
import type { WatchedPlace } from "./watched_place.ts";

/** How often the events are read while an answer is awaited. */
const LOOK_MS = 4;
/** Maximum size of an IP packet. The MTU of a loopback link is above it. */
const MAX_PACKET_BYTES = 0xffff;

/** This host's part of one trace. */
export class TraceSession {
  readonly watch: TraceWatch;
  readonly #places: readonly WatchedPlace[];
  readonly #clock: Clock;
  /** The size of each packet that has tried one, by its source port. */
  readonly #sizes = new Map<number, number>();
  /** It stays open, so that the source learns of a narrow path from ICMP as it would by any socket. */
  #sender: RawSender | null = null;

  /** Takes over the places. */
  constructor(watch: TraceWatch, places: readonly WatchedPlace[], clock: Clock) {
    this.watch = watch;
    this.#places = places;
    this.#clock = clock;
  }

  /** Sends the probe, or a packet of each size. Resolves when the first has an answer, was dropped here, or after `waitMs`. */
  async send(sizes: readonly number[], waitMs: number): Promise<void> {
    const { probe } = this.watch;
    const [origin, route] = [this.#end("source"), this.#route()];
    if (origin === undefined || route === null) return;
    const [source, destination] = [route.address, probe.destination].map(IpAddress.parse);
    if (source === undefined || destination === undefined) return;
    const sender = this.#sender ??= new RawSender(own(origin.namespace), source, protocolOf(probe));
    for (const packetBytes of sizes.length === 0 ? [0] : sizes) {
      const number = sizes.length === 0 ? 0 : this.#sizes.size + 1;
      if (number >= TRACE_LIMITS.ports) break;
      if (number > 0) this.#sizes.set(probe.firstPort + number, packetBytes);
      try {
        sender.send(encodeProbe(probe, source, { number, packetBytes }), destination);
      } catch (error) {
        // The workload's firewall or route refuses it, and the sight shows that.
        if (!(error instanceof SyscallError)) throw error;
      }
    }
    const [awaitedBytes] = sizes;
    const isOver = () =>
      awaitedBytes === undefined ? this.#isDecided(origin) : this.#passedBytes() >= awaitedBytes;
    const endMs = this.#clock.monotonicMs() + waitMs;
    while (!isOver() && this.#clock.monotonicMs() < endMs) await pause(this.#clock, LOOK_MS);
  }

  /** What the namespaces have shown. */
  sight(
    which: "interim" | "last",
  ): Pick<TraceSight, "places" | "route" | "passedBytes" | "listeners"> {
    return {
      places: this.#places.map((place) => place.sight(which)),
      route: this.#route(),
      passedBytes: this.#passedBytes(),
      listeners: which === "last" ? this.#listeners() : null,
    };
  }

  /** Closes all, also if one fails. */
  async close(): Promise<void> {
    this.#sender?.close();
    const results = await Promise.allSettled(this.#places.map((place) => place.close()));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  #at(wanted: TracePlace): WatchedPlace | undefined {
    return this.#places.find(({ place }) => place.place === wanted);
  }

  /** The namespace of an end that is on this host. The host's own interface has none but the host's. */
  #end(end: "source" | "target"): WatchedPlace | undefined {
    return this.watch[end] === null ? undefined : this.#at(end) ?? this.#at("host");
  }

  #route(): SourceRoute | null {
    const origin = this.#end("source");
    const route = origin?.find(
      getRoute({ destination: IpAddress.parse(this.watch.probe.destination) }),
    );
    const [hop] = route?.nextHops ?? [];
    const link = hop && origin?.find(getLink(hop.index));
    if (!route?.preferredSource || !link) return null;
    return {
      interfaceName: link.name,
      isOfEndpoint: endpointOfAlias(link.alias) === this.watch.source?.endpointId,
      address: `${route.preferredSource}`,
      mtuBytes: Math.min(route.mtuBytes ?? link.mtuBytes, link.mtuBytes, MAX_PACKET_BYTES),
    };
  }

  #isDecided(origin: WatchedPlace): boolean {
    return this.#places.some((place) =>
      place.passages().some(({ packet, isWrapped, hook, hasPassed, drop }) =>
        packet !== "sealed" &&
        (drop !== null ||
          (place === origin && packet !== "probe" && !isWrapped && hook === "input" && hasPassed))
      )
    );
  }

  #passedBytes(): number {
    const origin = this.#end("source");
    const at = answerPortOffset(this.watch.probe) / 2;
    const sizes = origin === undefined
      ? this.#at("network")?.passages().filter(({ packet }) => packet === "size")
        .map(({ head }) => head.packetBytes)
      : origin.passages().filter(({ packet }) => packet === "sizeAnswer")
        .map(({ head }) => this.#sizes.get(head.words[at] ?? 0) ?? 0);
    return Math.max(0, ...sizes ?? []);
  }

  /** A busy server has long lists of sockets. So they are read only if the probe has come, and was not accepted. */
  #listeners(): readonly string[] | null {
    const { protocol, port } = this.watch.probe;
    const target = this.#end("target");
    const passages = target?.passages().filter(({ isWrapped }) => !isWrapped) ?? [];
    const hasCome = passages.some(({ packet, hook, hasPassed }) =>
      packet === "probe" && hook === "input" && hasPassed
    );
    if (target === undefined || protocol === "icmp" || !hasCome) return null;
    if (passages.some(({ packet }) => packet === "answer")) return null;
    return readListeners(target.readNetFile, protocol, port);
  }
}
