import type { Cancel } from "../../base/mod.ts";
import {
  Connection,
  decodeXfrmNotifications,
  dumpAddresses,
  dumpLinks,
  dumpRoutes,
  getPolicy,
  NetlinkError,
  type NewPolicy,
  type Notification,
  type Policy,
  RT_TABLE_MAIN,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_LINK,
  XFRMNLGRP_POLICY,
} from "../../lib/netlink/mod.ts";
import {
  byIndex,
  hasNews,
  KeptNamespace,
  type KeptNamespaceOptions,
  KeptTables,
  type Namespace,
} from "../access/mod.ts";
import { IPPROTO_UDP } from "../ipsec/mod.ts";
import type { OpenFarSide } from "./far_side.ts";
import { BLOCKS, FAR_TABLE, farTable, RELAY_POLICIES } from "./guards.ts";
import { CARRIERS } from "./names.ts";
import { type DesiredCarrier, type ObservedFar, SETTING_NAMES } from "./plan.ts";

type Options = Pick<KeptNamespaceOptions, "host" | "slicer" | "onNews">;

/** The far side's namespace while it is open: reads it, and hears of changes. */
export class LiveFar implements OpenFarSide {
  readonly namespace: Namespace;
  readonly connection: Connection;
  /** Keeps the carrier and the settings. */
  readonly kept: KeptNamespace;
  /** Keeps the guard. */
  readonly tables: KeptTables;
  readonly #options: Options;
  #xfrm: { readonly connection: Connection; readonly cancelWatch: Cancel } | null = null;

  /** Takes over the namespace, also when this throws. */
  constructor(options: Options, namespace: Namespace) {
    const { host } = this.#options = options;
    this.namespace = namespace;
    this.tables = new KeptTables([FAR_TABLE], { host, namespace, onNews: () => this.#hear() });
    try {
      this.connection = new Connection(host.openTransport(namespace));
    } catch (error) {
      namespace.close();
      throw error;
    }
    this.kept = new KeptNamespace({ ...options, namespace, connection: this.connection }, {
      groups: [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE],
      isNews: (told) => !isOfPath(told),
    });
  }

  /** Whether something may have changed since {@linkcode read}. */
  get isStale(): boolean {
    return this.kept.isStale;
  }

  /** For requests about policies. Its own changes are no news. @throws when the kernel has no IPsec */
  get xfrm(): Connection {
    return this.#xfrm?.connection ?? this.#openXfrm();
  }

  /** What the kernel has now. @throws {NetlinkError} */
  read(desired: DesiredCarrier): ObservedFar {
    this.kept.watch();
    const policies = new Map<NewPolicy, Policy>();
    for (const wanted of [...BLOCKS, ...RELAY_POLICIES]) {
      try {
        policies.set(wanted, this.xfrm.get(getPolicy(wanted)));
      } catch (error) {
        if (!(error instanceof NetlinkError) || error.code !== "ENOENT") throw error;
      }
    }
    return {
      settings: this.kept.readSettings(SETTING_NAMES),
      policies,
      hasGuard: this.tables.planAtOnce([farTable(desired)]).length === 0,
      links: byIndex(this.connection.dump(dumpLinks())),
      addresses: this.connection.dump(dumpAddresses()),
      // The kernel refuses to dump a table that has never had a route.
      routes: this.connection.dump(dumpRoutes({ family: 4 }))
        .filter(({ table }) => table === RT_TABLE_MAIN),
      neighbours: [],
    };
  }

  /** The kernel goes on. */
  close(): void {
    this.#xfrm?.cancelWatch();
    for (const one of [this.kept, this.tables, this.#xfrm?.connection, this.connection]) {
      one?.close();
    }
    this.namespace.close();
  }

  #hear(): void {
    this.kept.readAgain();
    this.#options.onNews();
  }

  #openXfrm(): Connection {
    const { host } = this.#options;
    const hear = (): void => this.#hear();
    const transport = host.openXfrmTransport(this.namespace);
    const { portId } = transport;
    try {
      const cancelWatch = host.watchOthers(
        this.namespace,
        { family: "xfrm", groups: [XFRMNLGRP_POLICY], notCausedBy: portId },
        { onDatagram: (datagram) => concernsGuards(datagram, portId) && hear(), onOverrun: hear },
      );
      this.#xfrm = { connection: new Connection(transport), cancelWatch };
      return this.#xfrm.connection;
    } catch (error) {
      transport.close();
      throw error;
    }
  }
}

/** Routes by the device for IPv6 come and go with paths, and are not planned here. */
function isOfPath(told: Notification): boolean {
  return told.kind === "route" && told.route.destination.prefixLength === 32 &&
    told.route.nextHops[0]?.index === CARRIERS[6].index;
}

/** The policies of networks change with each rotation. They are all for UDP. */
function concernsGuards(datagram: Uint8Array, portId: number): boolean {
  return hasNews(
    () => decodeXfrmNotifications(datagram, portId),
    (told) => told.kind !== "policy" || told.policy.selector.protocol !== IPPROTO_UDP,
  );
}
