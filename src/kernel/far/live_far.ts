import { isDeepStrictEqual } from "node:util";
import type { Cancel } from "../../base/mod.ts";
import {
  Connection,
  decodeNotifications,
  decodeXfrmNotifications,
  dumpAddresses,
  dumpLinks,
  dumpRoutes,
  getPolicy,
  NetlinkError,
  type NewPolicy,
  type Policy,
  RT_TABLE_MAIN,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
  XFRMNLGRP_POLICY,
} from "../../lib/netlink/mod.ts";
import { type Host, KeptTables, type Namespace } from "../access/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";
import type { OpenFarSide } from "./far_side.ts";
import { BLOCKS, FAR_TABLE, farTable, RELAY_POLICIES } from "./guards.ts";
import { CARRIERS } from "./names.ts";
import { type DesiredCarrier, type FoundFar, SETTING_NAMES } from "./plan.ts";

/** The far side's namespace while it is open: reads it, and hears of changes. */
export class LiveFar implements OpenFarSide {
  readonly namespace: Namespace;
  readonly connection: Connection;
  /** Keeps the guard. */
  readonly tables: KeptTables;
  readonly #host: Host;
  readonly #onNews: () => void;
  readonly #cancelWatches: Cancel[] = [];
  #xfrm: Connection | null = null;
  #settings: ReadonlyMap<string, string> = new Map();
  #isStale = true;

  /** Takes over the namespace, also when this throws. */
  constructor(host: Host, namespace: Namespace, onNews: () => void) {
    this.#host = host;
    this.#onNews = onNews;
    this.namespace = namespace;
    this.tables = new KeptTables(host, namespace, [FAR_TABLE], onNews);
    try {
      this.connection = new Connection(host.openTransport(namespace));
    } catch (error) {
      namespace.close();
      throw error;
    }
  }

  /** Whether something may have changed since {@linkcode read}. */
  get isStale(): boolean {
    return this.#isStale || this.tables.isStale;
  }

  /** For requests about policies. Its own changes are no news. @throws when the kernel has no IPsec */
  get xfrm(): Connection {
    return this.#xfrm ??= this.#watch();
  }

  /** Makes it count as changed. */
  readAgain(): void {
    this.#isStale = true;
  }

  /** Looks at the settings, of which the kernel does not notify. */
  poll(): void {
    if (!isDeepStrictEqual(this.#readSettings(), this.#settings)) this.readAgain();
  }

  /** What the kernel has now. @throws {NetlinkError} */
  read(desired: DesiredCarrier): FoundFar {
    this.#isStale = false;
    this.tables.markRead();
    this.#settings = this.#readSettings();
    const policies = new Map<NewPolicy, Policy>();
    for (const wanted of [...BLOCKS, ...RELAY_POLICIES]) {
      try {
        policies.set(wanted, this.xfrm.get(getPolicy(wanted)));
      } catch (error) {
        if (!(error instanceof NetlinkError) || error.code !== "ENOENT") throw error;
      }
    }
    return {
      settings: this.#settings,
      policies,
      isGuarded: this.tables.plan(farTable(desired)).length === 0,
      links: this.connection.dump(dumpLinks()),
      addresses: this.connection.dump(dumpAddresses()),
      // The kernel refuses to dump a table that has never had a route.
      routes: this.connection.dump(dumpRoutes({ family: 4 }))
        .filter(({ table }) => table === RT_TABLE_MAIN),
    };
  }

  /** The kernel goes on. */
  close(): void {
    for (const cancel of this.#cancelWatches.splice(0)) cancel();
    this.tables.close();
    this.#xfrm?.close();
    this.connection.close();
    this.namespace.close();
  }

  #readSettings(): ReadonlyMap<string, string> {
    return this.#host.readSysctls(this.namespace, SETTING_NAMES);
  }

  #watch(): Connection {
    const hear = (): void => {
      this.readAgain();
      this.#onNews();
    };
    const transport = this.#host.openXfrmTransport(this.namespace);
    const { portId } = transport;
    try {
      this.#cancelWatches.push(this.#host.watchOthers(
        this.namespace,
        { family: "xfrm", groups: [XFRMNLGRP_POLICY], notCausedBy: portId },
        { onDatagram: (datagram) => concernsGuards(datagram, portId) && hear(), onOverrun: hear },
      ));
      this.#cancelWatches.push(this.#host.watch(
        this.namespace,
        [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE],
        {
          onDatagram: (datagram, namespaceId) =>
            namespaceId === null && !isOfPaths(datagram) && hear(),
          onOverrun: hear,
        },
      ));
    } catch (error) {
      for (const cancel of this.#cancelWatches.splice(0)) cancel();
      transport.close();
      throw error;
    }
    return new Connection(transport);
  }
}

/** Routes by the device for IPv6 come and go with paths, and are not planned here. */
function isOfPaths(datagram: Uint8Array): boolean {
  try {
    return decodeNotifications(datagram).every((told) =>
      told.kind === "route" && told.route.destination.prefixLength === 32 &&
      told.route.nextHops[0]?.index === CARRIERS[6].index
    );
  } catch {
    return false;
  }
}

/** The policies of networks change with each rotation. They are all for UDP. */
function concernsGuards(datagram: Uint8Array, portId: number): boolean {
  try {
    return decodeXfrmNotifications(datagram, portId).some((told) =>
      told.kind !== "policy" || told.policy.selector.protocol !== IPPROTO_UDP
    );
  } catch {
    // A notification that cannot be decoded may be about anything.
    return true;
  }
}
