import type { TestHost } from "../../lab/hosts.ts";

/** Address of the bridge, where containers have their name server. */
export const BRIDGE_ADDRESS = "172.17.0.1";

const CONTAINER_ADDRESS = "172.17.0.2";

/**
 * Connects a namespace to its host as Docker does with a container: a bridge, a veth, and one NAT in the host's
 * namespace. The rules are those of Docker's tables `nat` and `filter`, without the chains that are empty.
 *
 * @param ports TCP ports of the host that lead to the same ports of the namespace
 */
export async function setUpNat(
  host: TestHost,
  netns: string,
  ports: readonly number[],
): Promise<void> {
  await host.exec(
    "sh",
    "-ec",
    `
ip netns add ${netns}
ip -n ${netns} link set lo up
ip link add docker0 type bridge
ip address add ${BRIDGE_ADDRESS}/16 dev docker0
ip link set docker0 up
ip link add port0 type veth peer name eth0 netns ${netns}
ip link set port0 master docker0 up
ip -n ${netns} address add ${CONTAINER_ADDRESS}/16 dev eth0
ip -n ${netns} link set eth0 up
ip -n ${netns} route add default via ${BRIDGE_ADDRESS}
sysctl -qw net.ipv4.ip_forward=1
nft -f - <<RULES
table ip nat {
  chain docker {
    iifname "docker0" return
    ${ports.map((port) => `tcp dport ${port} dnat to ${CONTAINER_ADDRESS}:${port}`).join("\n    ")}
  }
  chain prerouting {
    type nat hook prerouting priority dstnat
    fib daddr type local jump docker
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
    ip saddr 172.17.0.0/16 oifname != "docker0" masquerade
  }
}
table ip filter {
  chain docker {
    ${
      ports.map((port) =>
        `ip daddr ${CONTAINER_ADDRESS} iifname != "docker0" oifname "docker0" tcp dport ${port} accept`
      ).join("\n    ")
    }
  }
  chain forward {
    type filter hook forward priority filter; policy drop
    oifname "docker0" ct state related,established accept
    oifname "docker0" jump docker
    iifname "docker0" accept
  }
}
RULES`,
  );
}
