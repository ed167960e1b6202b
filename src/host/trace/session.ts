import { type Clock, IpAddress, pause, type Random } from "../../base/mod.ts";
import { endpointOfAlias } from "../../kernel/mod.ts";
import { getLink, getRoute, type Link } from "../../lib/netlink/mod.ts";
import { RawSender, SyscallError } from "../../lib/sys/mod.ts";
import type {
  ClientSigns,
  CountRound,
  NameLookup,
  PlaceSight,
  SourceRoute,
  TracePlace,
  TraceSight,
  TraceWatch,
} from "../../model/mod.ts";
import { COUNT_ROUNDS, hasEnded, TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import { own } from "../machine/mod.ts";
import { findProxyVariable, readUnanswered } from "./client_signs.ts";
import { lookUp, oldestProcesses } from "./lookup.ts";
import { readListeners, readQueued } from "./net_files.ts";
import { answerPortOffset, encodeProbe, firstNumberOf, protocolOf } from "./packets.ts";
import { type Head, portOf } from "./passages.ts";
import { TrialConnection } from "./trial_connection.ts";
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
  readonly #counted = new Set<CountRound>();
  #connection: TrialConnection | null = null;
  #lookup: Promise<NameLookup> | null = null;
  #readsQueue = false;

  /** Takes over the places. */
  constructor(watch: TraceWatch, places: readonly WatchedPlace[], clock: Clock) {
    this.watch = watch;
    this.#places = places;
    this.#clock = clock;
  }

  /** Sends the probe, or a packet of each size. Resolves when the first has an answer, was dropped here, or after `waitMs`. */
  async send(sizes: readonly number[], waitMs: number): Promise<void> {
    const [awaitedBytes] = sizes;
    if (awaitedBytes === undefined) {
      const before = this.#decisions();
      if (this.#put([[0, 0]])) await this.#until(() => this.#decisions() > before, waitMs);
      return;
    }
    const packets = sizes.map((bytes, at) => [this.#sizes.size + 1 + at, bytes] as const).filter((
      [number],
    ) => number < TRACE_LIMITS.ports);
    for (const [number, bytes] of packets) {
      this.#sizes.set(this.watch.probe.firstPort + number, bytes);
    }
    if (this.#put(packets)) await this.#until(() => this.#passedBytes() >= awaitedBytes, waitMs);
  }

  /** Sends the probes of a round, once. Resolves when all have an answer, or after `waitMs`. */
  async count(round: CountRound, waitMs: number): Promise<void> {
    const { ports } = TRACE_LIMITS;
    if (!this.#counted.has(round)) {
      this.#put(Array.from({ length: ports }, (_, at) => [firstNumberOf(round) + at, 0]));
    }
    this.#counted.add(round);
    await this.#until(() => this.#passed(round) === ports, waitMs);
  }

  /** Begins the connection, once. Resolves when it has ended, or after `waitMs`. */
  async connect(waitMs: number): Promise<void> {
    const origin = this.#end("source");
    if (origin === undefined) return;
    const connection = this.#connection ??= new TrialConnection(
      own(origin.namespace),
      this.watch.probe,
      this.#clock,
    );
    await this.#until(() => hasEnded(connection.advance()), waitMs);
  }

  /** Begins to resolve the name of the watch. The last sight waits for the result. */
  beginLookup(random: Random): void {
    const [name, source] = [this.watch.detail?.name, this.#at("source")];
    const sendsNoQuery = this.watch.detail?.sendsNoQuery ?? false;
    if (name && source) {
      this.#lookup = lookUp(name, source, { clock: this.#clock, random, sendsNoQuery });
    }
  }

  /** Has the later sights say what waits at the target's socket. */
  watchQueue(): void {
    this.#readsQueue = true;
  }

  /** What the namespaces have shown. `hostAddress` is this host's on the underlay. */
  async sight(
    which: "interim" | "last",
    hostAddress: string | undefined,
    { tellsOfClient, tellsOfGuests }: Readonly<Record<"tellsOfClient" | "tellsOfGuests", boolean>>,
  ): Promise<Omit<TraceSight, "problem" | "openPorts" | "path">> {
    const isLast = which === "last";
    // Read before the lookup is awaited, so that both hosts tell of the same packets.
    const connection = this.#connection?.advance() ?? null;
    const isDetailed = isLast && this.watch.detail !== undefined;
    const link = isDetailed && hostAddress !== undefined
      ? this.#at("host")?.linkWith(hostAddress)
      : null;
    const sight = {
      places: this.#places.map((place) => ({
        ...place.sight(which),
        ...(isDetailed && this.#filtersAt(place, link?.interfaceName)),
        ...(isLast && tellsOfGuests && guestAt(place)),
      })),
      route: this.#route(),
      passedBytes: this.#passedBytes(),
      listeners: isLast ? this.#listeners() : null,
    };
    if (this.watch.detail === undefined) return sight;
    const found = {
      connection,
      passed: COUNT_ROUNDS.map((round) => this.#passed(round)),
      queued: this.#queued(),
      lacksRouteBack: isLast && this.#lacksRouteBack(),
      underlay: link ?? null,
    };
    const source = isLast && tellsOfClient ? this.#at("source") : undefined;
    const client = source && await this.#clientSigns(source);
    const lookup = isLast ? await this.#lookup : null;
    return { ...sight, detail: { ...found, lookup, ...(client && { client }) } };
  }

  /** Closes all, also if one fails. */
  async close(): Promise<void> {
    this.#sender?.close();
    this.#connection?.close();
    await this.#lookup;
    const results = await Promise.allSettled(this.#places.map((place) => place.close()));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #clientSigns(source: WatchedPlace): Promise<ClientSigns | undefined> {
    const { probe: { protocol, destination, port }, detail } = this.watch;
    if (protocol !== "tcp") return undefined;
    const pids = oldestProcesses(own(source.namespace));
    const unanswered = [
      ...readUnanswered(source.readNetFile, port),
      ...await source.unansweredAt(port),
    ];
    return {
      proxyVariable: await findProxyVariable(pids, detail?.name ?? destination),
      unanswered: [...new Set(unanswered)].slice(0, TRACE_LIMITS.addresses),
      isTurnedAway: this.#connection?.isTurnedAway ?? false,
    };
  }

  /** Returns whether the source has a route. */
  #put(packets: readonly (readonly [number: number, packetBytes: number])[]): boolean {
    const { probe } = this.watch;
    const [origin, route] = [this.#end("source"), this.#route()];
    if (origin === undefined || route === null) return false;
    const [source, destination] = [
      IpAddress.parse(route.address),
      IpAddress.parse(probe.destination),
    ];
    const sender = this.#sender ??= new RawSender(own(origin.namespace), source, protocolOf(probe));
    for (const [number, packetBytes] of packets) {
      try {
        sender.send(encodeProbe(probe, source, { number, packetBytes }), destination);
      } catch (error) {
        // The workload's firewall or route refuses it, and the sight shows that.
        if (!(error instanceof SyscallError)) throw error;
      }
    }
    return true;
  }

  async #until(isOver: () => boolean, waitMs: number): Promise<void> {
    const endMs = this.#clock.monotonicMs() + waitMs;
    while (!isOver() && this.#clock.monotonicMs() < endMs) await pause(this.#clock, LOOK_MS);
  }

  #filtersAt(watched: WatchedPlace, underlayName: string | undefined): Pick<PlaceSight, "filters"> {
    const { source, target, peerId } = this.watch;
    const isOfEnd = ({ alias }: Link) =>
      [source, target].some((end) => end !== null && end.endpointId === endpointOfAlias(alias));
    const isToPeer = ({ name, info }: Link) =>
      watched.place.place === "host" ? name === underlayName : info?.kind === "vxlan";
    const filters = watched.filters((link) => isOfEnd(link) || (peerId !== null && isToPeer(link)));
    return filters === null ? {} : { filters };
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

  /** How often the probe was dropped on this host, or has got something back. */
  #decisions(): number {
    return this.#places.flatMap((watched) =>
      watched.passages().filter(({ packet, round, isWrapped, hook, hasPassed, drop }) =>
        packet !== "sealed" && round === undefined &&
        (drop !== null ||
          (watched.place.isOrigin && packet !== "probe" && !isWrapped && hook === "input" &&
            hasPassed))
      )
    ).length;
  }

  #passed(round: CountRound): number {
    const origin = this.#end("source");
    const at = origin === undefined ? 0 : answerPortOffset(this.watch.probe) / 2;
    const passages = (origin ?? this.#at("network"))?.passages().filter((one) =>
      one.round === round && !one.isWrapped &&
      (origin === undefined
        ? one.packet === "probe"
        : one.packet === "answer" && one.hook === "input" && one.hasPassed)
    );
    return Math.min(new Set(passages?.map(({ head }) => head.words[at])).size, TRACE_LIMITS.ports);
  }

  /** The headers with which the probe has come to the target's sockets, after any NAT. */
  #arrival(): Head | undefined {
    return this.#end("target")?.passages().find(({ packet, isWrapped, hook, hasPassed }) =>
      packet === "probe" && !isWrapped && hook === "input" && hasPassed
    )?.head;
  }

  #arrivalPort(): number | null {
    const head = this.#arrival();
    return head === undefined ? null : portOf(head);
  }

  #lacksRouteBack(): boolean {
    const head = this.#arrival();
    return head !== undefined &&
      this.#end("target")?.find(
          getRoute({ destination: head.source, source: head.destination }),
        ) === null;
  }

  #queued(): number | null {
    const { protocol } = this.watch.probe;
    const [target, port] = [this.#end("target"), this.#readsQueue ? this.#arrivalPort() : null];
    if (target === undefined || protocol === "icmp" || port === null) return null;
    return readQueued(target.readNetFile, protocol, port);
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
    const { protocol } = this.watch.probe;
    const [target, port] = [this.#end("target"), this.#arrivalPort()];
    if (target === undefined || protocol === "icmp" || port === null) return null;
    if (target.passages().some(({ packet, isWrapped }) => packet === "answer" && !isWrapped)) {
      return null;
    }
    return readListeners(target.readNetFile, protocol, port);
  }
}

function guestAt(watched: WatchedPlace): Pick<PlaceSight, "guest"> {
  const guest = ["source", "target"].includes(watched.place.place) ? watched.guest() : undefined;
  return guest === undefined ? {} : { guest };
}
