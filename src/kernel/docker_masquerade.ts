import type { Cancel } from "../base/mod.ts";
import { dumpRulesWith, hasNftTable, NFNLGRP_NFTABLES } from "../lib/netlink/mod.ts";
import { connected, type Host } from "./access/mod.ts";
import { DOCKER_WAY_OUT } from "./filters/mod.ts";

/**
 * Whether the host may have Docker's NAT for `docker_gwbridge`. The rules of legacy iptables cannot be read, and no flush of nftables
 * removes them. Docker 29 can have a table of its own.
 */
export function hasDockerMasquerade(host: Host): boolean {
  if (/^nat$/m.test(host.readHostNetFile("ip_tables_names") ?? "")) return true;
  return connected(
    host,
    (connection) =>
      hasNftTable(connection, { family: "ip", name: "docker-bridges" }) ||
      connection.dump(dumpRulesWith({ family: "ip", name: "nat" }, [DOCKER_WAY_OUT])).length > 0,
    "openNftTransport",
  );
}

/** Calls back when a table `nat` of the host changes. */
export function watchDockerMasquerade(host: Host, onChange: () => void): Cancel {
  const namespace = host.openHostNamespace();
  const names = new TextDecoder("latin1");
  try {
    // No process has this port ID.
    return host.watchOthers(namespace, {
      family: "netfilter",
      groups: [NFNLGRP_NFTABLES],
      notCausedBy: 0x7fff_ffff,
    }, {
      onDatagram: (datagram) =>
        /\0(nat|docker-bridges)\0/.test(names.decode(datagram)) && onChange(),
      onOverrun: onChange,
    });
  } finally {
    namespace.close();
  }
}
