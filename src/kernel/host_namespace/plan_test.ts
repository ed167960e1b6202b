import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { LINK } from "../../lib/netlink/testing/link.ts";
import { formatStep, NOTHING } from "../access/mod.ts";
import { forwardingOf, IP_FORWARD, planIpv4Forwarding } from "./plan_forwarding.ts";
import { planWishes } from "./plan_openings.ts";
import { planTable } from "./plan_table.ts";
import { from } from "./statements.ts";

const ADDRESS = { index: 2, address: IpAddress.parse("192.0.2.1"), prefixLength: 24, scope: 0 };

function host(forwards: string, isRouter = "0") {
  return {
    ...NOTHING,
    links: new Map([[2, { ...LINK, index: 2, name: "eth0", up: true }]]),
    addresses: [ADDRESS],
    settings: new Map([[IP_FORWARD, isRouter], [forwardingOf("eth0"), forwards]]),
    waysOut: ["eth0"],
    withIpv4: ["eth0"],
  };
}

const EVERYWHERE = { rules: {}, forwarding: "everywhere" };

Deno.test("only interfaces that did not forward before are opened", () => {
  const opened = (observed, known) => planIpv4Forwarding(observed, known, [EVERYWHERE]).opened;
  assert.deepEqual(opened(host("0"), null), ["eth0"]);
  // An administrator's, and one that an earlier agent has opened.
  assert.deepEqual(opened(host("1"), []), []);
  assert.deepEqual(opened(host("1"), ["eth0"]), ["eth0"]);
  assert.deepEqual(opened(host("1", "1"), ["eth0"]), []);
});

Deno.test("an opened interface that loses its address stays guarded", () => {
  const plan = planIpv4Forwarding({ ...host("1"), addresses: [] }, ["eth0"], [EVERYWHERE]);
  assert.deepEqual(plan.opened, ["eth0"]);
});

Deno.test("an interface stops forwarding when the last feature is done with it, before the table changes", () => {
  const stop = (...shares) =>
    planIpv4Forwarding(host("1"), ["eth0"], shares).stop.flatMap(formatStep);
  assert.deepEqual(stop({ rules: {}, forwarding: { at: ["eth0"], atWaysOut: false } }), []);
  assert.deepEqual(stop({ rules: {} }), ["host: sysctl net/ipv4/conf/eth0/forwarding=0"]);
});

Deno.test("no feature's accept comes before what a different one checks first", () => {
  const [accept, check] = [[from("a"), "accept"], [from("b"), "drop"]];
  const { chains } = planTable(4, {
    interfaces: { rules: { forward: [accept] } },
    gateway: { first: { forward: [check] }, rules: {} },
  }, []);
  assert.deepEqual(chains.map(({ rules }) => rules), [[check, accept]]);
});

Deno.test("other firewalls are opened from pods only to other hosts, and forget former links", () => {
  const names = ["ag-pods", "cni0"];
  const openings = { input: names, forward: names };
  const [, forward] = planWishes(4, openings, [...names, "ag-old"], host("0"));
  assert.deepEqual(forward.wanted.filter(({ from }) => from === "cni0"), [{
    from: "cni0",
    to: "eth0",
  }]);
  const namesOld = (rules: unknown) => JSON.stringify(rules).includes("ag-old");
  assert.deepEqual([forward.known, forward.wanted].map(namesOld), [true, false]);
});
