import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { addAddress } from "../../lib/netlink/mod.ts";
import { dumping } from "../../lib/netlink/testing/dump.ts";
import { parseRuleEnd, PUBLIC } from "../../protocol/mod.ts";
import { HostLans } from "./host_lans.ts";
import { BorderLookups } from "./lookups.ts";
import { planBorderTable } from "./table.ts";

const BORDER = { names: { out: [PUBLIC] } };

/** A host with these addresses, which can be given more. */
function hostWith(...addresses) {
  let listener;
  const host = {
    openHostNamespace: () => ({ close() {} }),
    openTransport: () =>
      dumping(
        addresses.map((text) => text.split("/")).map(([ip, length]) =>
          addAddress({ index: 2, address: IpAddress.parse(ip), prefixLength: Number(length) })
        ),
      ),
    watch: (_namespace, _groups, given) => (listener = given, () => {}),
  };
  const add = (address) => {
    addresses.push(address);
    listener.onDatagram(new Uint8Array(), null);
  };
  return { lans: new HostLans({ host }, () => {}), add };
}

Deno.test("a host's LANs with public addresses are found, also after it gets a new address", () => {
  const { lans, add } = hostWith("192.168.1.5/24", "fe80::1/64", "203.0.113.9/28");
  assert.deepEqual(lans.for(BORDER).map(String), ["203.0.113.0/28"]);
  add("2001:db8:0:7::9/128");
  assert.deepEqual(lans.for(BORDER).map(String), ["2001:db8:0:7::/64", "203.0.113.0/28"]);
});

Deno.test("outside:public does not allow the host's LAN", () => {
  const lans = hostWith("203.0.113.9/28").lans.for(BORDER);
  const egress = { action: "deny", groups: ["out"] };
  const subjects = [{ address: IpAddress.parse("172.18.0.2"), egress, ingress: null }];
  const out = [{ end: parseRuleEnd("outside:public"), protocol: "any", ports: [] }];
  const scene = { hooks: [], subjects, closed: [], proxies: [], chains: [], lans };
  const { chains } = planBorderTable(scene, new BorderLookups({ out }, subjects), 0);
  const { rules } = chains.find(({ name }) => name === "egress_of_group");
  const skips = rules.findIndex(([{ is }, verdict]) =>
    `${is} ${verdict}` === "203.0.113.0/28 return"
  );
  const allows = rules.findIndex((rule) => rule.at(-1).jump === "egress_allowed");
  assert(skips >= 0 && skips < allows, `rule ${skips} skips the LAN, and rule ${allows} allows`);
});
