/**
 * The programs that enforce Kubernetes' NetworkPolicy, by what they put into nftables. The agent enforces none.
 *
 * @module
 */
import { dumpRulesWith, hasNftTable } from "../lib/netlink/mod.ts";
import { connected, type Host } from "./access/mod.ts";

/** The name of one that has rules on this host. Null: none has, or only in legacy iptables. */
export function findPolicyProgram(host: Host): string | null {
  return connected(host, (connection) => {
    const name = "kube-network-policies";
    if (hasNftTable(connection, { family: "inet", name })) return name;
    const jumps = dumpRulesWith({ family: "ip", name: "filter" }, ["KUBE-ROUTER-FORWARD"]);
    return connection.dump(jumps).length > 0 ? "kube-router" : null;
  }, "openNftTransport");
}
