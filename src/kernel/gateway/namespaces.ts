import { type Cancel, type Id, present } from "../../base/mod.ts";
import {
  Connection,
  decodeNotifications,
  getNamespaceId,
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
  hasNews,
  HOST,
  type Host,
  KeptTables,
  type Namespace,
  type OpenNamespace,
  readMark,
} from "../access/mod.ts";
import { IPV4, IPV6 } from "./families/family.ts";
import { ALIAS, GATEWAY, inWorkload, LINK_INDEX } from "./names.ts";

/** Hears what the kernel notifies of. */
export interface NamespaceListener {
  /** Links, addresses or routes have changed. The agent's own changes count, too. */
  onLinks(where: "gateway" | "host" | { readonly namespaceId: number }, datagram: Uint8Array): void;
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
export class GatewayNamespaces {
  readonly host: OpenNamespace;
  readonly #machine: Host;
  readonly #listener: NamespaceListener;
  readonly #workloads = new Map<string, OpenNamespace>();
  #gateway: OpenNamespace | null = null;
  #cancelWatch: Cancel = () => {};
  #cancelIpv6: Cancel | null = null;
  #tables: KeptTables | null = null;
  #hostFlows: Connection | null = null;

  constructor(machine: Host, host: OpenNamespace, listener: NamespaceListener) {
    this.#machine = machine;
    this.host = host;
    this.#listener = listener;
  }

  /** The open namespace that steps call so. */
  readonly open = (where: string): OpenNamespace => {
    if (where === HOST) return this.host;
    const open = where === GATEWAY ? this.#gateway : this.#workloads.get(where);
    return present(open, "A namespace in which something is to do");
  };

  /** Whether the gateway's namespace is open. */
  get hasGateway(): boolean {
    return this.#gateway !== null;
  }

  /** The tables of the gateway's namespace. */
  get tables(): KeptTables {
    return this.#tables ??= new KeptTables([IPV4.table, IPV6.table], {
      host: this.#machine,
      namespace: this.open(GATEWAY).namespace,
      onNews: this.#listener.onRules,
    });
  }

  /** A connection to the host's conntrack. */
  get hostFlows(): Connection {
    return this.#hostFlows ??= new Connection(this.#machine.openNftTransport(this.host.namespace));
  }

  /** Has the gateway's rules read again. */
  readRulesAgain(): void {
    this.#tables?.readAgain();
  }

  /** Whether the open namespace still has its name. */
  isGatewayNamed(): boolean {
    return this.#gateway !== null && hasName(this.#machine, this.#gateway.namespace, GATEWAY);
  }

  /** Whether the gateway's namespace forwards IPv6, which is the last thing that it loses of it. */
  forwardsIpv6(): boolean {
    const gateway = this.#machine.openNamed(GATEWAY);
    try {
      const settings = gateway && this.#machine.readSysctls(gateway, [IPV6.forwarding]);
      return settings?.get(IPV6.forwarding) === "1";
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

  /** Finds the gateway's namespace; null when there is none. @throws when a foreign namespace has its name */
  findGateway(): OpenNamespace | null {
    if (this.isGatewayNamed()) return this.#gateway;
    const named = this.#machine.openNamed(GATEWAY);
    if (named === null) {
      // A namespace cannot get its name back. It ends here, and a new one is made.
      this.#closeGateway();
      return null;
    }
    const found = this.#adopt(named);
    if (readMark(found.connection) === ALIAS) return found;
    this.#closeGateway();
    throw new Error(
      `the network namespace ${GATEWAY} exists but does not belong to the agent. Rename it`,
    );
  }

  /** Makes the gateway's namespace. */
  makeGateway(): void {
    this.#adopt(createOwned(this.#machine, GATEWAY, ALIAS));
  }

  /** Deletes the gateway's namespace with all its links. */
  async removeGateway(): Promise<void> {
    await deleteOwnLinks(this.open(GATEWAY).connection);
    this.#closeGateway();
    this.#machine.deleteNamed(GATEWAY);
  }

  /** Opens a workload's namespace until {@linkcode endPass}; null when there is none. */
  openWorkload(id: Id, target: WorkloadTarget): OpenNamespace | null {
    const known = this.#workloads.get(inWorkload(id));
    if (known !== undefined) return known;
    const namespace = this.#machine.openTarget(target);
    if (namespace === null) return null;
    const open = this.#connect(namespace);
    this.#workloads.set(inWorkload(id), open);
    return open;
  }

  /** Closes what is open only during a pass. */
  endPass(): void {
    for (const workload of this.#workloads.values()) close(workload);
    this.#workloads.clear();
    this.#hostFlows?.close();
    this.#hostFlows = null;
  }

  /** Closes what was opened here, which is all but the host's namespace. The kernel goes on. */
  close(): void {
    this.#closeGateway();
  }

  /** Takes over the namespace, also when no descriptor is left for the connection. */
  #connect(namespace: Namespace): OpenNamespace {
    try {
      return { namespace, connection: new Connection(this.#machine.openTransport(namespace)) };
    } catch (error) {
      namespace.close();
      throw error;
    }
  }

  #adopt(namespace: Namespace): OpenNamespace {
    this.#closeGateway();
    const open = this.#connect(namespace);
    this.#gateway = open;
    const groups = [RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE];
    this.#cancelWatch = this.#watch(open, groups);
    return open;
  }

  #watch(open: OpenNamespace, groups: readonly number[]): Cancel {
    let hostId: number | null = null;
    return this.#machine.watch(open.namespace, groups, {
      onDatagram: (datagram, namespaceId) => {
        // The host has an id here as soon as a link leads to it.
        hostId ??= open.connection.get(getNamespaceId({ fd: this.host.namespace.fd }));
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
    this.#tables?.close();
    this.#tables = null;
    close(this.#gateway);
    this.#gateway = null;
  }
}

function close({ connection, namespace }: OpenNamespace): void {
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
  return hasNews(() => decodeNotifications(datagram), isRelevant);
}
