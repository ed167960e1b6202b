/** Docker's firewall rules on a host of the lab, with either backend: iptables, or the nftables backend of Docker 29. */
import type { ClusterHost } from "../lab/cluster/cluster.ts";

type Shell = Pick<ClusterHost, "sh">;

const TABLE = "ip docker-bridges";
const USES_NFTABLES = `nft list table ${TABLE} >/dev/null 2>&1`;

/** Flushes the ruleset, and loads only Docker's NAT again. Resolves with a function that restores the rest of its rules. */
export async function flushExceptDockerNat(host: Shell): Promise<() => Promise<void>> {
  await host.sh(`set -e
    iptables-save >/run/docker.rules
    : >/run/docker.nft
    if ${USES_NFTABLES}; then nft list table ${TABLE} >/run/docker.nft; fi
    nft flush ruleset
    iptables-restore -T nat /run/docker.rules
    [ ! -s /run/docker.nft ] || {
      nft -f /run/docker.nft
      for chain in filter-FORWARD raw-PREROUTING; do nft flush chain ${TABLE} $chain; done
    }`);
  return async () => {
    await host.sh(`set -e
      iptables-restore /run/docker.rules
      [ ! -s /run/docker.nft ] || { nft delete table ${TABLE}; nft -f /run/docker.nft; }`);
  };
}

/** Gives the host the chain DOCKER-USER, and a FORWARD chain that accepts Docker's traffic. The nftables backend creates neither. */
export async function addUserChain(host: Shell): Promise<void> {
  await host.sh(`set -e
    ${USES_NFTABLES} || exit 0
    iptables -S DOCKER-USER >/dev/null 2>&1 || iptables -N DOCKER-USER
    iptables -C FORWARD -j DOCKER-USER 2>/dev/null || iptables -I FORWARD -j DOCKER-USER
    for side in i o; do iptables -A FORWARD -$side docker_gwbridge -j ACCEPT; done`);
}

/** The chains that dockerd 29.7.2 creates again when a container starts after a flush. None of them masquerades. */
export const PARTIAL_TABLE = `table ${TABLE} {
  map nat-postrouting-out-jumps { type ifname : verdict; }
  chain raw-PREROUTING { type filter hook prerouting priority raw; counter; }
}`;

/** What a whole table of that version has for the egress of a bridge. */
export function wholeTable(bridge: string): string {
  return `table ${TABLE} {
    chain nat-postrouting-out__${bridge} { oifname != "${bridge}" counter masquerade; }
    map nat-postrouting-out-jumps {
      type ifname : verdict
      elements = { "${bridge}" : jump nat-postrouting-out__${bridge} }
    }
    chain nat-POSTROUTING {
      type nat hook postrouting priority srcnat; iifname vmap @nat-postrouting-out-jumps;
    }
    chain filter-FORWARD { type filter hook forward priority filter; }
    chain raw-PREROUTING { type filter hook prerouting priority raw; counter; }
  }`;
}

/** Loads a ruleset of `nft`. */
export async function loadRules(host: Shell, rules: string): Promise<void> {
  await host.sh(`nft -f - <<'END'\n${rules}\nEND`);
}
