import { type Clock, IpAddress, jsonDigest, Slicer } from "../../base/mod.ts";
import {
  Connection,
  dumpLinks,
  getRoute,
  type Link,
  NetlinkError,
  type Route,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";

/** Maximum number of routes to ask for at once. The receive buffer has room for about 250 answers. */
const ROUTES_AT_ONCE = 100;

/**
 * Digest of the paths that packets take from an address of this host to others. It changes when a path leads
 * elsewhere, carries less, or is gone. Asking for 1,000 routes takes about 10 ms, in slices.
 *
 * @param own VTEP address of this host
 * @param peers VTEP addresses of other hosts, always in the same order
 */
export async function pathDigest(
  { host, clock }: { readonly host: Host; readonly clock: Clock },
  own: string,
  peers: readonly string[],
): Promise<string> {
  const slicer = new Slicer(clock);
  const source = IpAddress.parse(own);
  const namespace = host.openHostNamespace();
  const connection = new Connection(host.openTransport(namespace));
  try {
    const links = new Map(connection.dump(dumpLinks()).map((link) => [link.index, link]));
    const paths: string[] = [];
    for (let start = 0; start < peers.length; start += ROUTES_AT_ONCE) {
      const queries = peers.slice(start, start + ROUTES_AT_ONCE).map((peer) =>
        getRoute({ destination: IpAddress.parse(peer), source })
      );
      for (const answer of connection.getEach(queries)) paths.push(describe(answer, links));
      await slicer.pause();
    }
    return jsonDigest(paths);
  } finally {
    connection.close();
    namespace.close();
  }
}

function describe(answer: Route | NetlinkError, links: ReadonlyMap<number, Link>): string {
  if (answer instanceof NetlinkError) return answer.code;
  const { type, nextHops, mtuBytes } = answer;
  const hops = nextHops.map(({ index, gateway }) => {
    const link = links.get(index);
    return `${index} ${gateway ?? "-"} ${link?.mtuBytes} ${link?.up}`;
  });
  return [type, mtuBytes, ...hops].join(" ");
}
