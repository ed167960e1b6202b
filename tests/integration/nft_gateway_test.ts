// needs: root netns nft
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../src/base/mod.ts";
import {
  changeNftElements,
  changeNftTable,
  Connection,
  conntrackState,
  conntrackStatus,
  deleteFlow,
  dumpFlows,
  dumpNftCounters,
  dumpNftElements,
  findNftDifference,
  type NftTable,
  packetField,
  replaceNftTable,
  RTN_LOCAL,
} from "../../src/lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  openNetlinkSocket,
} from "../../src/lib/sys/mod.ts";
import { UdpSocket } from "../lab/traffic/sockets.ts";
import { run } from "./overlay/overlay_lab.ts";

const TCP = 6;
const UDP = 17;
const NFPROTO_IPV4 = 2;
const { established, related } = conntrackState;
const {
  ctMark,
  ctState,
  ctStatus,
  fibDaddrType,
  iifname,
  ipDaddr,
  ipSaddr,
  l4proto,
  metaMark,
  nfproto,
  oifname,
  thDport,
} = packetField;
const address = (text: string) => IpAddress.parse(text);
const LOCALHOST = address("127.0.0.1");
const PAYLOAD = Uint8Array.of(1);

const published = {
  name: "published",
  key: ["inet_proto", "inet_service"],
  data: ["ipv4_addr", "inet_service"],
  counting: false,
  elements: [[TCP, 8080, address("10.64.0.2"), 80]],
} as const;
const shared = {
  name: "shared",
  key: ["inet_proto", "inet_service", "mark"],
  data: ["ipv4_addr", "inet_service"],
  counting: false,
  elements: [[TCP, 8081, 0, address("10.64.0.2"), 80], [TCP, 8081, 1, address("10.64.0.3"), 80]],
} as const;
const fromUplink = { field: iifname, is: "uplink0" } as const;
const toUplink = { field: oifname, is: "uplink0" } as const;

/** What lets workloads out, and published ports in. */
const GATEWAY: NftTable = {
  family: "ip",
  name: "gateway",
  sets: [published, shared, {
    name: "egress",
    key: ["ifname", "ipv4_addr"],
    counting: false,
    elements: [["gw1", address("10.64.0.2")]],
  }],
  chains: [
    {
      name: "prerouting",
      type: "nat",
      hook: "prerouting",
      priority: -100,
      rules: [
        [fromUplink, { dnat: { fields: [l4proto, thDport], map: published } }],
        [
          fromUplink,
          { set: metaMark, to: { randomBelow: 2 } },
          { dnat: { fields: [l4proto, thDport, metaMark], map: shared } },
        ],
      ],
    },
    {
      name: "forward",
      hook: "forward",
      priority: 0,
      policy: "drop",
      rules: [
        [{ field: ctState, hasAnyOf: established | related }, "accept"],
        [fromUplink, { field: ctStatus, hasAnyOf: conntrackStatus.dnat }, "accept"],
        [toUplink, { fields: [iifname, ipSaddr], in: "egress" }, "accept"],
        [{ jump: "refuse" }],
      ],
    },
    {
      name: "postrouting",
      type: "nat",
      hook: "postrouting",
      priority: 100,
      rules: [
        [toUplink, "masquerade"],
        [{ field: oifname, is: "gw2" }, { snat: { address: address("169.254.1.1") } }],
      ],
    },
    {
      name: "refuse",
      rules: [
        [{ field: ipDaddr, isNot: Cidr.parse("10.64.0.0/11") }, { reject: "admin-prohibited" }],
        [{ field: l4proto, is: TCP }, { reject: "tcp-reset" }],
        [{ reject: "port-unreachable" }],
      ],
    },
  ],
};

/** What leads to the gateway, with marks and everything else that a host's own table can have. */
const HOST: NftTable = {
  family: "inet",
  name: "host",
  sets: [{ name: "published", key: ["inet_proto", "inet_service"], counting: false, elements: [] }],
  chains: [
    {
      name: "untracked",
      hook: "prerouting",
      priority: -300,
      rules: [[{ field: l4proto, is: UDP }, { field: thDport, is: 19_999 }, "notrack"]],
    },
    {
      name: "output",
      type: "nat",
      hook: "output",
      priority: -100,
      rules: [[
        { field: fibDaddrType, is: RTN_LOCAL },
        { fields: [l4proto, thDport], in: "published" },
        { dnat: { address: address("169.254.71.2"), port: 80 } },
      ]],
    },
    {
      name: "forward",
      hook: "forward",
      priority: 0,
      rules: [
        [
          { field: nfproto, is: NFPROTO_IPV4 },
          { field: ipSaddr, is: Cidr.parse("127.0.0.0/8") },
          "counter",
          "drop",
        ],
        [{ field: ctMark, is: 7 }, { set: metaMark, to: ctMark }],
        [{ field: metaMark, isNot: 7 }, { set: ctMark, to: 5 }],
        [{ reject: "admin-prohibited" }],
      ],
    },
  ],
};

/** As `nft list ruleset` prints them. */
const LISTED = `
table ip gateway {
	map published {
		type inet_proto . inet_service : ipv4_addr . inet_service
		elements = { tcp . 8080 : 10.64.0.2 . 80 }
	}

	map shared {
		type inet_proto . inet_service . mark : ipv4_addr . inet_service
		elements = { tcp . 8081 . 0x00000000 : 10.64.0.2 . 80,
			     tcp . 8081 . 0x00000001 : 10.64.0.3 . 80 }
	}

	set egress {
		type ifname . ipv4_addr
		elements = { "gw1" . 10.64.0.2 }
	}

	chain prerouting {
		type nat hook prerouting priority dstnat; policy accept;
		iifname "uplink0" dnat ip to meta l4proto . th dport map @published
		iifname "uplink0" meta mark set numgen random mod 2 dnat ip to meta l4proto . th dport . meta mark map @shared
	}

	chain forward {
		type filter hook forward priority filter; policy drop;
		ct state established,related accept
		iifname "uplink0" ct status dnat accept
		oifname "uplink0" iifname . ip saddr @egress accept
		jump refuse
	}

	chain postrouting {
		type nat hook postrouting priority srcnat; policy accept;
		oifname "uplink0" masquerade
		oifname "gw2" snat to 169.254.1.1
	}

	chain refuse {
		ip daddr != 10.64.0.0/11 reject with icmp admin-prohibited
		reject with tcp reset
		reject
	}
}
table inet host {
	set published {
		type inet_proto . inet_service
	}

	chain untracked {
		type filter hook prerouting priority raw; policy accept;
		udp dport 19999 notrack
	}

	chain output {
		type nat hook output priority -100; policy accept;
		fib daddr type local meta l4proto . th dport @published dnat ip to 169.254.71.2:80
	}

	chain forward {
		type filter hook forward priority filter; policy accept;
		ip saddr 127.0.0.0/8 counter packets 0 bytes 0 drop
		ct mark 0x00000007 meta mark set ct mark
		meta mark != 0x00000007 ct mark set 0x00000005
		reject with icmpx admin-prohibited
	}
}
`;

/** Runs a test in a new namespace whose loopback interface is up. */
async function inNamespace(
  test: (name: string, connection: Connection) => Promise<void>,
): Promise<void> {
  const name = `nft-gateway-${Deno.pid}`;
  const namespace = createNamedNamespace(name);
  const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
  try {
    await run(`ip -n ${name} link set lo up`);
    await test(name, connection);
  } finally {
    connection.close();
    namespace.close();
    deleteNamedNamespace(name);
  }
}

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "nft prints a gateway's tables as they were meant",
  sanitized,
  () =>
    inNamespace(async (name, connection) => {
      connection.transact([...replaceNftTable(GATEWAY), ...replaceNftTable(HOST)]);
      assert.equal(`\n${await run(`ip netns exec ${name} nft list ruleset`)}`, LISTED);
      for (const table of [GATEWAY, HOST]) {
        assert.equal(findNftDifference(connection, table), null);
        assert.deepEqual(changeNftTable(connection, table), []);
      }
    }),
);

/** Leads each published port of this host to another one, and counts packets to two ports. */
const LOOP: NftTable = {
  family: "ip",
  name: "loop",
  sets: [{ ...published, elements: [[UDP, 5300, LOCALHOST, 5301]] }],
  chains: [
    {
      name: "output",
      type: "nat",
      hook: "output",
      priority: -100,
      rules: [[{ dnat: { fields: [l4proto, thDport], map: published } }]],
    },
    {
      name: "input",
      hook: "input",
      priority: 0,
      rules: [
        [{ field: thDport, is: 5301 }, "counter"],
        [{ field: thDport, is: 5302 }, "counter", "counter"],
      ],
    },
  ],
};

Deno.test(
  "a flow keeps its translation until it is deleted, whatever the map says",
  sanitized,
  () =>
    inNamespace((name, connection) => {
      const socket = () => UdpSocket.open(`/run/netns/${name}`);
      using client = socket();
      const send = (from: UdpSocket, port: number) => assert(from.send(PAYLOAD, "127.0.0.1", port));
      const counted = () =>
        connection.dump(dumpNftCounters(LOOP, "input"))
          .map((counters) => counters.map(({ packets }) => Number(packets)));
      const flows = () =>
        connection.dump(dumpFlows({ family: 4, protocol: UDP, destinationPort: 5300 }));

      connection.transact(replaceNftTable(LOOP));
      send(client, 5300);
      assert.deepEqual(counted(), [[1], [0, 0]]);

      const elements = () => connection.dump(dumpNftElements(LOOP, published)).flat();
      connection.transact(
        changeNftElements(LOOP, published, [[UDP, 5300, LOCALHOST, 5302]], elements()),
      );
      assert.deepEqual(elements().map(({ key }) => key.join(" ")), ["17 5300 127.0.0.1 5302"]);
      send(client, 5300);
      assert.deepEqual(counted(), [[2], [0, 0]]);

      using other = socket();
      send(other, 5300);
      send(other, 5301);
      assert.deepEqual(counted(), [[3], [1, 1]]);

      // Not the flow to port 5301.
      assert.equal(flows().length, 2);
      assert.deepEqual(connection.batch(flows().map(deleteFlow)), [null, null]);
      assert.deepEqual(flows(), []);
      send(client, 5300);
      assert.deepEqual(counted(), [[3], [2, 2]]);
      return Promise.resolve();
    }),
);
