import assert from "node:assert/strict";
import { IpAddress } from "../../../src/base/mod.ts";
import { deleteFlow, dumpFlows } from "../../../src/lib/netlink/mod.ts";
import { cutTo, replayDump, testRequests } from "./golden.ts";

const UDP = 17;
const ports = { protocol: UDP, sourcePort: 40_000, destinationPort: 5300 };
const ipv4 = {
  ...ports,
  source: IpAddress.parse("192.0.2.2"),
  destination: IpAddress.parse("192.0.2.1"),
};
const ipv6 = {
  ...ports,
  source: IpAddress.parse("2001:db8::2"),
  destination: IpAddress.parse("2001:db8::1"),
};

testRequests("flows", [
  {
    command: "conntrack -D -f ipv4 -p udp --orig-port-dst 5300",
    request: deleteFlow(ipv4),
    // The kernel finds a flow by what it reads first: its original addresses.
    edit: cutTo(72),
  },
  {
    command: "conntrack -D -f ipv6 -p udp --orig-port-dst 5300",
    request: deleteFlow(ipv6),
    edit: cutTo(96),
  },
]);

for (const [family, flow] of [[4, ipv4], [6, ipv6]] as const) {
  Deno.test(`golden: conntrack -L -f ipv${family}, by protocol and port`, () => {
    // Also recorded are flows of TCP and ICMP, and one to a different port.
    const filter = { family, protocol: UDP, destinationPort: 5300 };
    assert.deepEqual(replayDump("flows", `conntrack -L -f ipv${family}`, dumpFlows(filter)), [
      { ...flow, answeredBy: flow.destination, answeredByPort: 5300, answeredTo: flow.source, mark: 7 },
    ]);
  });
}
