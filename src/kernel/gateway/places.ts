import { type Cancel, type Id, present } from "../../base/mod.ts";
import {
  Connection,
  decodeNotifications,
  getNamespaceId,
  type NftTableId,
  type Notification,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV4_RULE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_IPV6_RULE,
  RTNLGRP_LINK,
} from "../../lib/netlink/mod.ts";
import type { WorkloadTarget } from "../../model/mod.ts";
import {
  createOwned,
  deleteOwnLinks,
  hasName,
  type Host,
  type Namespace,
  readMark,
  RememberedTables,
} from "../access/mod.ts";
import { IPV6 } from "./families/family.ts";
import { FIREWALLD } from "./firewalld.ts";
import { ALIAS, GATEWAY, LINK_INDEX } from "./names.ts";
import type { StepPlace } from "./step.ts";
import { TABLE } from "./tables.ts";

/** A namespace with an rtnetlink connection in it. */
export interface OpenPlace {
  readonly namespace: Namespace;
  readonly connection: Connection;
}

/** Hears what the kernel notifies of. */
export interface PlaceListener {
  /** Links, addresses or routes have changed. The agent's own changes count, too. */
  onLinks(place: "gateway" | "host" | { readonly namespaceId: number }, datagram: Uint8Array): void;
  /** A different program has changed rules, or may have. */
  onRules(): void;
  /** So much has changed that notifications were lost. */
  onOverrun(): void;
}

/**
 * The namespaces that the gateway connects. That of the host stays open, and that of the gateway as long as it exists;
 * both are watched for changes. Those of workloads are open during a round: an open descriptor keeps a namespace alive,
 * which hides the end of the workload.
 */
export class Places {
  readonly host: OpenPlace;
  readonly #machine: Host;
  readonly #listener: PlaceListener;
  readonly #workloads = new Map<Id, OpenPlace>();
  #gateway: OpenPlace | null = null;
  #cancelWatch: Cancel = () => {};
  #cancelIpv6: Cancel | null = null;
  readonly #rules = new Map<"gateway" | "host", RememberedTables>();

  constructor(machine: Host, host: OpenPlace, listener: PlaceListener) {
    this.#machine = machine;
    this.host = host;
    this.#listener = listener;
  }

  /** An open place. */
  at(place: StepPlace): OpenPlace {
    if (place === "host") return this.host;
    return present(
      place === "gateway" ? this.#gateway : this.#workloads.get(place),
      "A namespace in which something is to do",
    );
  }

  /** Whether the gateway's namespace is open. */
  get hasGateway(): boolean {
    return this.#gateway !== null;
  }

  /** The tables of a namespace. */
  tablesAt(place: "gateway" | "host"): RememberedTables {
    const watched = place === "host" ? [TABLE, IPV6.table, FIREWALLD] : [TABLE, IPV6.table];
    const tables = this.#rules.get(place) ??
      new RememberedTables(
        this.#machine,
        this.at(place).namespace,
        watched,
        this.#listener.onRules,
      );
    this.#rules.set(place, tables);
    return tables;
  }

  /** A connection for the rules of a namespace. */
  rulesAt(place: "gateway" | "host"): Connection {
    return this.tablesAt(place).connection;
  }

  /** Has the rules of both namespaces read again. */
  readRulesAgain(): void {
    for (const tables of this.#rules.values()) tables.readAgain();
  }

  /** Whether the open namespace still has its name. */
  isGatewayNamed(): boolean {
    return this.#gateway !== null && hasName(this.#machine, this.#gateway.namespace, GATEWAY);
  }

  /** Whether the kernel has the gateway's namespace, or its table in the host. */
  hasRemains(): boolean {
    return this.#machine.identifyNamed(GATEWAY) !== null || this.#hasHostTable(TABLE);
  }

  /** Whether the kernel has something of the gateway's IPv6. */
  hasIpv6Remains(): boolean {
    const gateway = this.#machine.openNamed(GATEWAY);
    try {
      const settings = gateway && this.#machine.readSysctls(gateway, [IPV6.forwarding]);
      return settings?.get(IPV6.forwarding) === "1" || this.#hasHostTable(IPV6.table);
    } finally {
      gateway?.close();
    }
  }

  /** Hears of changes in IPv6, too, as long as the gateway's namespace is open. */
  watchIpv6(): void {
    if (this.#gateway === null) return;
    this.#cancelIpv6 ??= this.#watch(this.#gateway, [
      RTNLGRP_IPV6_IFADDR,
      RTNLGRP_IPV6_ROUTE,
      RTNLGRP_IPV6_RULE,
    ]);
  }

  unwatchIpv6(): void {
    this.#cancelIpv6?.();
    this.#cancelIpv6 = null;
  }

  #hasHostTable(table: NftTableId): boolean {
    try {
      return this.tablesAt("host").planDeletion(table).length > 0;
    } catch {
      // A kernel without nf_tables has no table.
      return false;
    }
  }

  /** Finds the gateway's namespace; null when there is none. @throws when a foreign namespace has its name */
  findGateway(): OpenPlace | null {
    if (this.isGatewayNamed()) return this.#gateway;
    const named = this.#machine.openNamed(GATEWAY);
    if (named === null) {
      // A namespace cannot get its name back. It ends here, and a new one is made.
      this.#closeGateway();
      return null;
    }
    const found = this.#open(named);
    if (readMark(found.connection) === ALIAS) return found;
    this.#closeGateway();
    throw new Error(`there is a network namespace ${GATEWAY} that is not the agent's: rename it`);
  }

  /** Makes the gateway's namespace. */
  makeGateway(): void {
    this.#open(createOwned(this.#machine, GATEWAY, ALIAS));
  }

  /** Deletes the gateway's namespace with all its links. */
  async removeGateway(): Promise<void> {
    await deleteOwnLinks(this.at("gateway").connection);
    this.#closeGateway();
    this.#machine.deleteNamed(GATEWAY);
  }

  /** Opens a workload's namespace until {@linkcode closeWorkloads}; null when there is none. */
  openWorkload(id: Id, target: WorkloadTarget): OpenPlace | null {
    const known = this.#workloads.get(id);
    if (known !== undefined) return known;
    const namespace = this.#machine.openTarget(target);
    if (namespace === null) return null;
    const place = this.#connect(namespace);
    this.#workloads.set(id, place);
    return place;
  }

  closeWorkloads(): void {
    for (const place of this.#workloads.values()) close(place);
    this.#workloads.clear();
  }

  /** Closes what was opened here, which is all but the host's namespace. The kernel goes on. */
  close(): void {
    this.#closeGateway();
    this.#closeRules("host");
  }

  /** Takes over the namespace, also when no descriptor is left for the connection. */
  #connect(namespace: Namespace): OpenPlace {
    try {
      return { namespace, connection: new Connection(this.#machine.openTransport(namespace)) };
    } catch (error) {
      namespace.close();
      throw error;
    }
  }

  #open(namespace: Namespace): OpenPlace {
    this.#closeGateway();
    const place = this.#connect(namespace);
    this.#gateway = place;
    const groups = [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE];
    this.#cancelWatch = this.#watch(place, groups);
    return place;
  }

  #watch(place: OpenPlace, groups: readonly number[]): Cancel {
    let hostId: number | null = null;
    return this.#machine.watch(place.namespace, groups, {
      onDatagram: (datagram, namespaceId) => {
        // The host has an id here as soon as a link leads to it.
        hostId ??= place.connection.get(getNamespaceId({ fd: this.host.namespace.fd }));
        if (namespaceId === null) this.#listener.onLinks("gateway", datagram);
        else if (namespaceId !== hostId) this.#listener.onLinks({ namespaceId }, datagram);
        else if (concernsGateway(datagram)) this.#listener.onLinks("host", datagram);
      },
      onOverrun: this.#listener.onOverrun,
    });
  }

  #closeGateway(): void {
    if (this.#gateway === null) return;
    this.#cancelWatch();
    this.unwatchIpv6();
    this.#closeRules("gateway");
    close(this.#gateway);
    this.#gateway = null;
  }

  #closeRules(place: "gateway" | "host"): void {
    this.#rules.get(place)?.close();
    this.#rules.delete(place);
  }
}

function close({ connection, namespace }: OpenPlace): void {
  connection.close();
  namespace.close();
}

/** Whether notifications from the host's namespace concern the gateway. The host's routes can change all the time. */
function concernsGateway(datagram: Uint8Array): boolean {
  const isRelevant = (notification: Notification) =>
    notification.kind === "address" ||
    notification.kind === "route" &&
      notification.route.destination.address.equals(IPV6.uplink.address) ||
    notification.kind === "link" && notification.link.index === LINK_INDEX;
  try {
    return decodeNotifications(datagram).some(isRelevant);
  } catch {
    // A notification that cannot be decoded may be about anything.
    return true;
  }
}
