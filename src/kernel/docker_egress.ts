/** Reads what the containers on a Docker bridge need for egress. The agent does not manage any of it. */
import type { Cancel } from "../base/mod.ts";
import {
  type Connection,
  dumpAdmissions,
  dumpForwardChains,
  dumpLinks,
  dumpRulesWith,
  type ForwardChain,
  type InterfaceMatch,
  NFNLGRP_NFTABLES,
  RTNLGRP_IPV4_NETCONF,
} from "../lib/netlink/mod.ts";
import { connected, type Host, type Namespace, observeLinks } from "./access/mod.ts";
import { forwardingOf, IP_FORWARD, observeWaysOut, OWN_TABLES } from "./host_namespace/mod.ts";

/** Docker's table with `"firewall-backend": "nftables"`. */
const NFTABLES_BACKEND = { family: "ip", name: "docker-bridges" } as const;

/** The names of the host's bridges, ordered. */
export function listBridges(host: Host): readonly string[] {
  return connected(host, (connection) => connection.dump(dumpLinks({ kind: "bridge" })))
    .map(({ name }) => name).sort();
}

/** Whether the host may have Docker's NAT for a bridge. The rules of legacy iptables cannot be read, and no flush of nftables removes them. */
export function hasDockerMasquerade(host: Host, bridge: string): boolean {
  if (/^nat$/m.test(host.readHostNetFile("ip_tables_names") ?? "")) return true;
  return connected(host, (connection) => {
    // After a flush, the nftables backend recreates its table with only the chains that it changes.
    const chains = new Set(connection.dump(dumpRulesWith(NFTABLES_BACKEND, [])));
    return (chains.has("nat-POSTROUTING") && chains.has(`nat-postrouting-out__${bridge}`)) ||
      connection.dump(dumpRulesWith({ family: "ip", name: "nat" }, [bridge])).length > 0;
  }, "openNftTransport");
}

/** Whether IPv4 forwarding is off, for the whole host and for this bridge, if it exists. */
export function lacksForwarding(host: Host, bridge: string): boolean {
  const settings = withHostNamespace(
    host,
    (namespace) => host.readSysctls(namespace, [IP_FORWARD, forwardingOf(bridge)]),
  );
  return (settings.get(forwardingOf(bridge)) ?? settings.get(IP_FORWARD)) === "0";
}

/** Finds another program's chain whose policy drops all new connections from a bridge to the outside. */
export function findDroppingChain(host: Host, bridge: string): ForwardChain | undefined {
  let waysOut: readonly string[] | undefined;
  const leadsOut = (match: InterfaceMatch): boolean => {
    waysOut ??= connected(host, (one) => observeWaysOut(one, 4, observeLinks(one, 4)).waysOut);
    return waysOut.some((name) => isMatch(match, name));
  };
  const mayAccept = (
    connection: Connection,
    chain: Pick<ForwardChain, "table" | "name">,
    visited: Set<string>,
  ): boolean =>
    connection.dump(dumpAdmissions(chain.table, chain.name)).some(({ from, to, jump }) => {
      if ((from && !isMatch(from, bridge)) || (to && !leadsOut(to))) return false;
      if (jump === undefined) return true;
      return !visited.has(jump) &&
        mayAccept(connection, { ...chain, name: jump }, visited.add(jump));
    });
  return connected(
    host,
    (connection) =>
      connection.dump(dumpForwardChains()).find((chain) =>
        chain.drops && !chain.table.name.startsWith(OWN_TABLES) &&
        !mayAccept(connection, chain, new Set())
      ),
    "openNftTransport",
  );
}

/** Calls back when forwarding changes, or a table of the host that is usually used for NAT or filtering. */
export function watchDockerEgress(host: Host, onChange: () => void): Cancel {
  return withHostNamespace(host, (namespace) => watchIn(host, namespace, onChange));
}

function watchIn(host: Host, namespace: Namespace, onChange: () => void): Cancel {
  const names = new TextDecoder("latin1");
  // No process has this port ID.
  const cancelTables = host.watchOthers(namespace, {
    family: "netfilter",
    groups: [NFNLGRP_NFTABLES],
    notCausedBy: 0x7fff_ffff,
  }, {
    onDatagram: (datagram) =>
      /\0(nat|filter|docker-bridges)\0/.test(names.decode(datagram)) && onChange(),
    onOverrun: onChange,
  });
  try {
    const cancelForwarding = host.watch(namespace, [RTNLGRP_IPV4_NETCONF], {
      onDatagram: (_, namespaceId) => namespaceId === null && onChange(),
      onOverrun: onChange,
    });
    return () => [cancelTables, cancelForwarding].forEach((cancel) => cancel());
  } catch (error) {
    cancelTables();
    throw error;
  }
}

function withHostNamespace<Result>(host: Host, use: (namespace: Namespace) => Result): Result {
  const namespace = host.openHostNamespace();
  try {
    return use(namespace);
  } finally {
    namespace.close();
  }
}

function isMatch({ name, isPrefix }: InterfaceMatch, link: string): boolean {
  return isPrefix ? link.startsWith(name) : link === name;
}
