import { IpAddress } from "../../base/mod.ts";
import {
  type Connection,
  dumpAddresses,
  dumpLinks,
  getRoute,
  type Link,
  NetlinkError,
} from "../../lib/netlink/mod.ts";
import type { CheckedPeer } from "../../model/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import type { NetworkToCheck } from "./pair_counters.ts";

/** `rp_filter`: a packet is refused when the route to its source leaves by a different interface. */
const STRICT = 1;

/** The part of a check's result that is about the route to a peer. */
export type PeerRoute = Pick<
  CheckedPeer,
  "routeMtuBytes" | "mtuLearned" | "refusesSource" | "strayInterface"
>;

/** For a peer in a different site. Its own address means nothing here, and its far one has no route of the host. */
export const UNROUTED: PeerRoute = { routeMtuBytes: null, mtuLearned: false, refusesSource: false };

/** The routes from this host to its peers. */
export class PeerRoutes {
  readonly #connection: Connection;
  readonly #links: ReadonlyMap<number, Link>;
  /** The interface that has this host's VTEP address; null unless its `rp_filter` is strict. */
  readonly #strictIndex: number | null;
  /** The interface by which routes are expected to leave; null: any, or the leader has not asked. */
  readonly #ownIndex: number | null;

  private constructor(
    connection: Connection,
    links: ReadonlyMap<number, Link>,
    strictIndex: number | null,
    ownIndex: number | null,
  ) {
    this.#ownIndex = ownIndex;
    this.#connection = connection;
    this.#links = links;
    this.#strictIndex = strictIndex;
  }

  /** Reads what is the same for all peers. The connection is to the host's namespace. */
  static look(
    host: Host,
    namespace: Namespace,
    connection: Connection,
    { self, countFrames }: Pick<NetworkToCheck, "self" | "countFrames">,
  ): PeerRoutes {
    const links = new Map(connection.dump(dumpLinks()).map((link) => [link.index, link]));
    const own = IpAddress.parse(self.vtepAddress);
    const addresses = connection.dump(dumpAddresses());
    const link = links.get(addresses.find(({ address }) => address.equals(own))?.index ?? 0);
    // Packets to an address of the loopback link come in at any interface.
    const isStrict = link?.loopback === false && isStrictAt(host, namespace, link.name);
    const isExpected = countFrames !== undefined && link !== undefined && carriesPackets(link);
    return new PeerRoutes(
      connection,
      links,
      isStrict ? link.index : null,
      isExpected ? link.index : null,
    );
  }

  /** The route to one peer, with the path MTU that the kernel has learned. */
  to(vtepAddress: string): PeerRoute {
    const destination = IpAddress.parse(vtepAddress);
    const strictIndex = this.#strictIndex;
    try {
      const { nextHops, mtuBytes, mtuLearned } = this.#connection.get(getRoute({ destination }));
      const linkMtus = nextHops.flatMap(({ index }) => this.#links.get(index)?.mtuBytes ?? []);
      const routeMtuBytes = Math.min(mtuBytes ?? Infinity, ...linkMtus);
      const isStray = this.#ownIndex !== null &&
        nextHops.every(({ index }) => index !== this.#ownIndex);
      const stray = isStray ? this.#links.get(nextHops[0]?.index ?? 0) : undefined;
      return {
        ...(stray && { strayInterface: stray.name }),
        routeMtuBytes: Number.isFinite(routeMtuBytes) ? routeMtuBytes : null,
        mtuLearned,
        refusesSource: strictIndex !== null && nextHops.every(({ index }) => index !== strictIndex),
      };
    } catch (error) {
      // ENETUNREACH, EHOSTUNREACH, or the error of a route of type blackhole or prohibit.
      if (!(error instanceof NetlinkError)) throw error;
      return { routeMtuBytes: null, mtuLearned: false, refusesSource: strictIndex !== null };
    }
  }
}

/** The kernel takes the higher of the two settings (`Documentation/networking/ip-sysctl.rst`); 2 is loose. */
function isStrictAt(host: Host, namespace: Namespace, interfaceName: string): boolean {
  const names = ["all", interfaceName].map((name) => `net/ipv4/conf/${name}/rp_filter`);
  const values = [...host.readSysctls(namespace, names).values()].map(Number);
  return Math.max(0, ...values) === STRICT;
}

/** A host that has its address on a loopback or dummy link sends by other links on purpose. */
export function carriesPackets({ loopback, info }: Link): boolean {
  return !loopback && !(info?.kind === "other" && info.name === "dummy");
}
