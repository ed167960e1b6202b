import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { LINK } from "../../lib/netlink/testing/link.ts";
import {
  GATEWAY_LINK_INDEX,
  NOTHING,
  type ObservedNamespace,
  type StepContext,
} from "../access/mod.ts";
import { findClosed, findOpened, planForwarding } from "./plan_ipv6_forwarding.ts";

const PREFIX = "net/ipv6/conf/";

/** A host whose `eth0` has an address. `settings`: `all/forwarding=0 …`. */
function host(settings: string): ObservedNamespace {
  const links = [[2, "eth0"], [3, "eth1"], [GATEWAY_LINK_INDEX, "agent0"]] as const;
  const flags = { permanent: true, temporary: false, tentative: false, duplicate: false };
  const address = IpAddress.parse("2001:db8::1");
  return {
    ...NOTHING,
    links: new Map(links.map(([index, name]) => [index, { ...LINK, index, name, up: true }])),
    addresses: [{ index: 2, address, prefixLength: 64, peer: null, scope: 0, ...flags }],
    settings: new Map(
      settings.split(/\s+/).map((one) => [PREFIX + one.slice(0, -2), one.slice(-1)]),
    ),
  };
}

function written(...args: Parameters<typeof planForwarding>): string {
  const writes: string[] = [];
  const host: StepContext["host"] = {
    readSysctls: (_, names) => new Map(names.map((name) => [name, ""])),
    writeSysctl: (_, name, value) => void writes.push(`${name.slice(PREFIX.length)}=${value}`),
  };
  const context = { host, open: () => ({}) } as unknown as StepContext;
  for (const step of planForwarding(...args)) step.run(context);
  return writes.join(" ");
}

Deno.test("an older kernel forwards at all interfaces, and each keeps its role and its routers", () => {
  const links = "eth0/forwarding=0 eth0/accept_ra=1 eth1/forwarding=1 eth1/accept_ra=0";
  const before = host(`all/forwarding=0 default/forwarding=0 agent0/forwarding=0 ${links}`);
  assert.deepEqual(findClosed(before), ["all"]);
  assert.equal(
    written(before, ["all"], "1"),
    "eth0/accept_ra=2 all/forwarding=1 lo/forwarding=0 default/forwarding=0 eth0/forwarding=0 eth0/accept_ra=1",
  );
  const after = host(`all/forwarding=1 default/forwarding=0 agent0/forwarding=1 ${links}`);
  assert.deepEqual([findOpened(after, ["all"]), findOpened(after, null)], [["all"], ["all"]]);
  assert.equal(written(after, ["all"], "1"), "");
  assert.equal(
    written(after, ["all"], "0"),
    "eth0/accept_ra=2 all/forwarding=0 lo/forwarding=0 default/forwarding=0 eth1/forwarding=1 eth0/accept_ra=1",
  );
});

Deno.test("forwarding that a different program has switched on is neither limited nor switched off", () => {
  const taken = host("all/forwarding=1 default/forwarding=1 lo/forwarding=1 agent0/forwarding=1");
  const earlier = host("all/forwarding=1 default/forwarding=0 agent0/forwarding=0");
  assert.deepEqual([findOpened(taken, ["all"]), findOpened(earlier, null), findClosed(taken)], [
    [],
    [],
    [],
  ]);
  assert.equal(written(taken, [], "0"), "");
  const forced = host(
    "all/forwarding=0 all/force_forwarding=0 agent0/force_forwarding=0 eth0/force_forwarding=1",
  );
  assert.deepEqual([findOpened(forced, null), findClosed(forced)], [[], []]);
});

Deno.test("a default that is written alone does not make the host a router, and stays", () => {
  const found = host("all/forwarding=1 default/forwarding=1 lo/forwarding=0 agent0/forwarding=1");
  assert.deepEqual(findOpened(found, ["all"]), ["all"]);
  assert.equal(written(found, ["all"], "1"), "");
  assert.equal(
    written(found, ["all"], "0"),
    "all/forwarding=0 lo/forwarding=0 default/forwarding=1",
  );
  assert.deepEqual(findOpened(found, null), [], "without rules, it may be a router of its own");
});

Deno.test("an interface that has lost its address stays guarded", () => {
  const found = host(
    "all/forwarding=0 all/force_forwarding=0 eth0/force_forwarding=0 eth1/force_forwarding=1",
  );
  assert.deepEqual([findOpened(found, ["eth1"]), findClosed(found)], [["eth1"], ["eth0"]]);
});
