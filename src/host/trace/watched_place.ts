import { IpAddress, messageOf, pause, truncate } from "../../base/mod.ts";
import {
  carriesPackets,
  endpointOfAlias,
  hasGvisor,
  type Host,
  type Namespace,
} from "../../kernel/mod.ts";
import {
  Connection,
  createNftTable,
  decodeNftTrace,
  deleteNftTable,
  dumpAddresses,
  dumpFlows,
  dumpLinks,
  dumpNeighbours,
  dumpNftHandles,
  dumpTcFilters,
  getLink,
  getRoute,
  IPPROTO,
  type Link,
  type Neighbour,
  NetlinkError,
  NFNLGRP_NFTRACE,
  type NftTableId,
  OverrunError,
  type Query,
} from "../../lib/netlink/mod.ts";
import { type NetlinkSocket, openNetlinkSocket, systemClock } from "../../lib/sys/mod.ts";
import type {
  DroppingRule,
  GuestKind,
  PlaceSight,
  TracedFilter,
  TraceSighting,
  UnderlayLink,
} from "../../model/mod.ts";
import { TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import { own } from "../machine/mod.ts";
import type { Leftovers } from "./leftovers.ts";
import { readLinkFilters } from "./link_filters.ts";
import { grownCounters, readCounters, type ReadNetFile } from "./net_files.ts";
import { type MetRule, type Passage, Passages, portOf } from "./passages.ts";
import type { PlaceToWatch } from "./places.ts";
import { isKept, marksOf, planTraceTable } from "./table.ts";

/** Maximum number of events that are read in one namespace. A workload that has seen the probe could send many like it. */
const MAX_EVENTS = 40_000;
/** Maximum number of links in one namespace whose filters are read. */
const MAX_LINKS = 16;
/** The alias that `examples/virtual-machine` gives the link to its guest, which need not be a tap. */
const GUEST_ALIAS = "guest";

/** A namespace in which the kernel traces a probe. */
export class WatchedPlace {
  readonly place: PlaceToWatch;
  readonly namespace: Namespace;
  readonly readNetFile: ReadNetFile;
  readonly #host: Host;
  readonly #table: NftTableId;
  readonly #passages: Passages;
  readonly #opened = new AsyncDisposableStack();
  #routing: Connection | null = null;
  #filter: Connection | null = null;
  #events: NetlinkSocket | null = null;
  #eventCount = 0;
  #counters: ReadonlyMap<string, number> = new Map();
  #blindness: string | null = null;

  /** Takes over the namespace. */
  constructor(host: Host, namespace: Namespace, place: PlaceToWatch, tableName: string) {
    this.place = place;
    this.namespace = this.#opened.adopt(namespace, (one) => one.close());
    this.readNetFile = (name) => host.readNetFile(namespace, name);
    this.#host = host;
    this.#table = { family: place.place === "network" ? "bridge" : "inet", name: tableName };
    this.#passages = new Passages(this.#table, marksOf(place));
  }

  /** Never rejects: the sight says why nothing was seen here. */
  async begin(leftovers: Leftovers): Promise<void> {
    try {
      this.#counters = readCounters(this.readNetFile);
      const namespace = own(this.namespace);
      this.#events = this.#opened.use(openNetlinkSocket({ family: "netfilter", namespace }));
      this.#events.join(NFNLGRP_NFTRACE);
      const filter = new Connection(this.#host.openNftTransport(namespace));
      this.#filter = this.#opened.adopt(filter, (one) => one.close());
      await this.#install(filter, leftovers);
    } catch (error) {
      this.#blindness = truncate(messageOf(error), TRACE_LIMITS.characters - 1);
    }
  }

  /** All passages until now. */
  passages(): readonly Passage[] {
    try {
      for (let datagram; (datagram = this.#events?.receive() ?? null) !== null;) {
        for (const event of decodeNftTrace(datagram)) this.#passages.take(event);
        if (++this.#eventCount >= MAX_EVENTS) throw new OverrunError();
      }
    } catch (error) {
      if (!(error instanceof OverrunError)) throw error;
      this.#blindness = "the kernel has traced too many packets";
      this.#events = null;
    }
    return this.#passages.all;
  }

  /** What was seen. Only the last sight has what takes long to read. */
  sight(which: "interim" | "last"): PlaceSight {
    const told = this.passages().filter((one) => one.round !== "count" && !isKept(one, this.place));
    const sightings = [...Map.groupBy(told, ({ round }) => round).values()].flatMap((ofRound) => {
      const alike = Map.groupBy(
        ofRound,
        ({ packet, isWrapped, hook, head, hasPassed, drop }) =>
          [
            packet,
            isWrapped,
            hook,
            head.protocol,
            head.outIndex,
            hasPassed,
            drop?.chain,
            drop?.handle,
          ].join(),
      );
      return [...alike.values()].slice(0, TRACE_LIMITS.sightings).flatMap((passages) =>
        this.#sightingOf(passages, which) ?? []
      );
    });
    return {
      place: this.place.place,
      blindness: this.#blindness,
      sightings,
      counted: which === "last"
        ? grownCounters(this.#counters, readCounters(this.readNetFile))
        : [],
    };
  }

  /** The link that has an address; null: none has, or only one that carries no packets. */
  linkWith(address: string): UnderlayLink | null {
    const wanted = IpAddress.parse(address);
    const entry = this.#routes().dump(dumpAddresses({ family: wanted.family })).find((one) =>
      one.address.equals(wanted)
    );
    const link = entry && this.find(getLink(entry.index));
    if (!link || !carriesPackets(link)) {
      return null;
    }
    return { interfaceName: link.name, address, mac: link.address };
  }

  /** The filters of the links that packets were seen at, and of those that they would come by. Null: they cannot be read. */
  filters(isOnWay: (link: Link) => boolean): readonly TracedFilter[] | null {
    const seen = new Set(this.passages().flatMap(({ head }) => [head.inIndex, head.outIndex]));
    try {
      const links = this.#routes().dump(dumpLinks()).filter((link) =>
        seen.has(link.index) || isOnWay(link)
      );
      return readLinkFilters(this.#routes(), links.slice(0, MAX_LINKS)).slice(
        0,
        TRACE_LIMITS.filters,
      );
    } catch (error) {
      if (error instanceof NetlinkError) return null;
      throw error;
    }
  }

  /** The guest that uses this workload's namespace; undefined: there is none. */
  guest(): GuestKind | undefined {
    if (hasGvisor(this.#host, this.namespace)) return "gvisor";
    try {
      const links = this.#routes().dump(dumpLinks());
      const isEndpoint = ({ alias }: Link): boolean => endpointOfAlias(alias) !== null;
      const passesOn = ({ index }: Link): boolean =>
        this.#routes().dump(dumpTcFilters(index, "ingress")).some(({ isMirred }) => isMirred);
      // A guest also has a filter for the way back. A mirror for monitoring, or a traffic shaper, does not.
      const isRedirected = links.some((one) => isEndpoint(one) && passesOn(one)) &&
        links.some((one) => !isEndpoint(one) && passesOn(one));
      if (isRedirected) return "redirected";
      const isToGuest = ({ alias, info, address }: Link) =>
        alias === GUEST_ALIAS ||
        (info?.kind === "other" && info.name === "tun" && address !== null);
      return links.some(isToGuest) ? "routed" : undefined;
    } catch (error) {
      if (error instanceof NetlinkError) return undefined;
      throw error;
    }
  }

  /** The IPv4 addresses whose TCP port has lately not answered, if conntrack runs here. It does in a container of Docker. */
  async unansweredAt(destinationPort: number): Promise<readonly string[]> {
    const asked = dumpFlows({
      family: 4,
      protocol: IPPROTO.tcp,
      destinationPort,
      isAnswered: false,
    });
    const flows = await this.#filter?.dumpInParts(asked, () => pause(systemClock, 0)).catch(
      () => [],
    );
    return flows?.map(({ destination }) => `${destination}`) ?? [];
  }

  /** Asks for a link or a route; null: there is none. */
  find<T>(query: Query<T>): T | null {
    try {
      return this.#routes().get(query);
    } catch (error) {
      if (error instanceof NetlinkError) return null;
      throw error;
    }
  }

  /** Takes the table out of the kernel, and closes all. */
  close(): Promise<void> {
    return this.#opened.disposeAsync();
  }

  #routes(): Connection {
    return this.#routing ??= this.#opened.adopt(
      new Connection(this.#host.openTransport(this.namespace)),
      (one) => one.close(),
    );
  }

  async #install(filter: Connection, leftovers: Leftovers): Promise<void> {
    const table = planTraceTable(this.#table, this.place);
    let forget = () => {};
    try {
      await filter.transactOffThread(createNftTable({ ...table, owned: true }));
    } catch (error) {
      // Before Linux 5.13, the flag is unknown.
      const isOld = error instanceof NetlinkError && ["EINVAL", "EOPNOTSUPP"].includes(error.code);
      if (!isOld) throw error;
      forget = leftovers.note({ location: this.place.location, table: this.#table });
      await filter.transactOffThread(createNftTable(table)).catch((error) => {
        forget();
        throw error;
      });
    }
    this.#opened.defer(async () => {
      await filter.transactOffThread([deleteNftTable(this.#table)]).catch((error) => {
        // A different program has flushed all tables.
        if (!(error instanceof NetlinkError && error.code === "ENOENT")) throw error;
      });
      forget();
    });
  }

  /** Only the first packet of a flow meets the rules of NAT, so the first passage stands for all. */
  #sightingOf(alike: readonly Passage[], which: "interim" | "last"): TraceSighting | null {
    const [passage] = alike;
    if (passage === undefined) return null;
    const { packet, round, isWrapped, hook, head, hasPassed, drop, translation, program } = passage;
    if (packet === "size" || packet === "sizeAnswer") return null;
    const index = head.outIndex ?? head.inIndex;
    const hasLeft = hook === "postrouting" && hasPassed && this.#table.family === "inet";
    const next = which === "last" && hasLeft && index !== undefined
      ? this.#neighbourFor(head.destination, index)
      : undefined;
    const sighting = {
      packet,
      isWrapped,
      hook,
      protocol: head.protocol,
      port: portOf(head),
      interfaceName: index === undefined ? null : this.find(getLink(index))?.name ?? null,
      hasPassed,
      droppedBy: this.#ruleOf(drop, program, which),
      silentNeighbour: next?.state === "incomplete" || next?.state === "failed"
        ? `${next.address}`
        : null,
    };
    if (!this.place.hasRounds) return sighting;
    return {
      ...sighting,
      packets: alike.length,
      ...(round && { round }),
      ...(translation &&
        {
          translation: {
            address: `${translation.head.destination}`,
            port: portOf(translation.head),
            rule: this.#ruleOf(translation.rule, program, which),
          },
        }),
      ...(next?.mac &&
        {
          nextHop: {
            address: `${next.address}`,
            mac: next.mac,
            isPermanent: next.state === "permanent",
          },
        }),
    };
  }

  #ruleOf(
    rule: MetRule | null,
    program: Passage["program"],
    which: "interim" | "last",
  ): DroppingRule | null {
    if (rule === null) return null;
    const { table, chain, handle } = rule;
    const handles = which === "last" && handle !== null
      ? this.#filter?.dump(dumpNftHandles(table, chain))
      : undefined;
    const position = handle === null ? null : (handles ?? []).indexOf(handle) + 1;
    // A packet can pass the chains of one program, and be dropped by those of the next.
    const isOfProgram = program === "ufw" ? table.name === "filter" : table.name === program;
    return {
      family: table.family,
      table: table.name,
      chain,
      position,
      program: isOfProgram ? program : null,
    };
  }

  #neighbourFor(destination: IpAddress, index: number): Neighbour | undefined {
    const next = this.find(getRoute({ destination, index }))?.nextHops[0]?.gateway ?? destination;
    return this.#routes().dump(dumpNeighbours({ family: next.family, index }))
      .find(({ address }) => address.equals(next));
  }
}
