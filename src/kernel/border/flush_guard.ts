/**
 * Cuts Docker's guarded containers off while the host lacks the border's tables, as after `nft flush ruleset`.
 *
 * The table of the family `bridge` stamps their frames, and filters of tc drop what has no stamp. No firewall touches those,
 * they outlast the agent, and no capability of a container reaches them.
 *
 * | filter               | drops                                                                   |
 * |----------------------|-------------------------------------------------------------------------|
 * | a port's ingress     | frames with a foreign source, and those for other ports, except ARP     |
 * | the bridge's ingress | frames that still have such a container's source: the stamp replaces it |
 * | a port's egress      | frames without the stamp's mark, which the veth then clears             |
 *
 * On a bridge other than `docker_gwbridge`, frames for other ports pass.
 *
 * What a container sends takes two filters, because a port's ingress comes before nftables, and the bridge's knows no port.
 */
import { type MacText, parseMac } from "../../base/mod.ts";
import {
  type Connection,
  deleteFrameFilter,
  dumpLinks,
  dumpTcFilters,
  encodeFrameProgram,
  ensureClsact,
  ETH_P,
  type FrameFilterId,
  type FrameStep,
  type Link,
  NetlinkError,
  setFrameFilter,
} from "../../lib/netlink/mod.ts";
import { STAMP } from "./docker_tables.ts";

/** By this priority the agent knows its own filters. */
export const FLUSH_GUARD_PRIORITY = 167;

/** A port of the bridge, with the address of its container. Without one, it passes nothing. */
export interface GuardedPort {
  readonly index: number;
  readonly mac: MacText | null;
  /** The ifindex of its bridge, if that is not `docker_gwbridge`. */
  readonly otherBridge?: number;
}

interface Filter extends FrameFilterId {
  readonly program: Uint8Array;
}

/** The last four bytes tell Docker's addresses apart: they are the IP address, or random. */
const DESTINATION: FrameStep = { load: { offset: 2, bytes: 4 } };
const SOURCE: FrameStep = { load: { offset: 8, bytes: 4 } };
const ETHER_TYPE: FrameStep = { load: { offset: 12, bytes: 2 } };

/** Keeps the filters. No two calls may overlap. */
export class FlushGuard {
  readonly #connection: Connection;
  readonly #gatewayBridge: () => string;
  /** What the kernel has; null: it has to be read. */
  #known: Map<string, Filter> | null = null;

  /** @param gatewayBridge returns the present name of Docker's gateway bridge */
  constructor(connection: Connection, gatewayBridge: () => string) {
    this.#connection = connection;
    this.#gatewayBridge = gatewayBridge;
  }

  /** Whether the kernel has any filter, such as from an earlier agent. */
  get exists(): boolean {
    return this.#installed.size > 0;
  }

  /** Whether a port has filters. */
  covers({ index }: Pick<Link, "index">): boolean {
    return this.#installed.has(keyOf({ index, at: "ingress" }));
  }

  readAgain(): void {
    this.#known = null;
  }

  /** Guards these ports and no others. A link that refuses does not stop the rest. @returns what has failed */
  async keep(bridge: Link | null, ports: readonly GuardedPort[]): Promise<readonly string[]> {
    const installed = this.#installed;
    const wanted = new Map(planFilters(bridge, ports).map((one) => [keyOf(one), one]));
    const failures: string[] = [];
    // The filter of a bridge goes last, because it shows where the others are.
    const isLast = ([key, { index }]: readonly [string, Filter]): boolean =>
      !wanted.has(key) && !installed.has(keyOf({ index, at: "egress" }));
    for (
      const [key, id] of [...new Map([...installed, ...wanted])].sort((one, other) =>
        +isLast(one) - +isLast(other)
      )
    ) {
      const [before, after] = [installed.get(key), wanted.get(key)];
      if (`${before?.program}` === `${after?.program}`) continue;
      try {
        // Off the thread, because the kernel may have to load modules.
        if (before === undefined) await this.#connection.requestOffThread(ensureClsact(id.index));
        await this.#connection.requestOffThread(
          after === undefined ? deleteFrameFilter(id) : setFrameFilter(id, after.program),
        );
        if (after === undefined) installed.delete(key);
        else installed.set(key, after);
      } catch (error) {
        if (!(error instanceof NetlinkError)) throw error;
        if (error.code === "ENODEV") installed.delete(key);
        else failures.push(error.message);
      }
    }
    if (failures.length > 0) this.readAgain();
    return failures;
  }

  get #installed(): Map<string, Filter> {
    return this.#known ??= new Map(
      readFilters(this.#connection, this.#gatewayBridge()).map((one) => [keyOf(one), one]),
    );
  }
}

function planFilters(wayOut: Link | null, all: readonly GuardedPort[]): readonly Filter[] {
  return [...Map.groupBy(all, ({ otherBridge }) => otherBridge)].flatMap(([index, ports]) => {
    if (index !== undefined) return filtersOf(index, ports, []);
    if (!wayOut?.address) return [];
    return filtersOf(wayOut.index, ports, [
      DESTINATION,
      { is: tailOf(wayOut.address), verdict: "pass" },
      ETHER_TYPE,
      { isNot: ETH_P.arp, verdict: "drop" },
    ]);
  });
}

/** @param destinations what a port's ingress does after it has checked the source */
function filtersOf(
  bridge: number,
  ports: readonly GuardedPort[],
  destinations: readonly FrameStep[],
): readonly Filter[] {
  const filter = (index: number, at: Filter["at"], steps: readonly FrameStep[]): Filter => (
    { index, at, priority: FLUSH_GUARD_PRIORITY, program: encodeFrameProgram(steps) }
  );
  const onlyFrom = (mac: MacText): readonly FrameStep[] => [
    SOURCE,
    { isNot: tailOf(mac), verdict: "drop" },
    ...destinations,
  ];
  const unstamped = ports.flatMap(({ mac }) => mac ?? []).sort()
    .map((mac): FrameStep => ({ is: tailOf(mac), verdict: "drop" }));
  return [
    filter(bridge, "ingress", [
      SOURCE,
      { is: tailOf(STAMP.source), verdict: "pass" },
      ...unstamped,
    ]),
    ...ports.flatMap(({ index, mac }) => [
      filter(
        index,
        "ingress",
        mac === null || tailOf(mac) === tailOf(STAMP.source) ? ["drop"] : onlyFrom(mac),
      ),
      filter(index, "egress", [{ load: "mark" }, { isNot: STAMP.mark, verdict: "drop" }]),
    ]),
  ];
}

function readFilters(connection: Connection, gatewayBridge: string): readonly Filter[] {
  const read = ({ index }: Link): readonly Filter[] =>
    (["ingress", "egress"] as const).flatMap((at) =>
      connection.dump(dumpTcFilters(index, at)).flatMap(({ priority, program }) =>
        priority === FLUSH_GUARD_PRIORITY && program ? [{ index, at, priority, program }] : []
      )
    );
  return connection.dump(dumpLinks({ kind: "bridge" })).flatMap((bridge) => {
    const own = read(bridge);
    if (own.length === 0 && bridge.name !== gatewayBridge) return [];
    return [...own, ...connection.dump(dumpLinks({ master: bridge.index })).flatMap(read)];
  });
}

function keyOf({ index, at }: Pick<Filter, "index" | "at">): string {
  return `${index} ${at}`;
}

function tailOf(mac: MacText): number {
  return parseMac(mac).slice(2).reduce((sum, byte) => sum * 256 + byte, 0);
}
