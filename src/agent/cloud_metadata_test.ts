/** From the setting to the planned rules. No packet is sent: on a cloud machine, it could reach the real service. */
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../base/mod.ts";
import { gatewayTable } from "../kernel/gateway/tables.ts";
import { planForwarding } from "../kernel/host_interfaces/plan_forwarding.ts";
import { conntrackState, packetField } from "../lib/netlink/mod.ts";
import { projectWhole } from "../manager/state/testing/projection.ts";
import { matcherOf, METADATA_ADDRESSES, parseRuleEnd } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const [ALIBABA, AZURE, ORACLE] = ["100.100.100.200", "168.63.129.16", "192.0.0.192"];
const { ctState, iifname, ipDaddr, l4proto, oifname, thDport } = packetField;

/** The verdict of a chain on a packet such as `tcp 192.0.2.1 80 new`. Its sender is in `with_way_out`, and nothing is in another set. */
function verdictOf(rules, [from, to]: readonly string[], packet: string): string {
  const [protocol, address, port, state = "new"] = packet.split(" ");
  const values = new Map<unknown, unknown>([
    [iifname, from],
    [oifname, to],
    [l4proto, protocol === "tcp" ? 6 : 17],
    [ipDaddr, address],
    [thDport, Number(port)],
    [ctState, conntrackState[state]],
  ]);
  const isEqual = (value, to) =>
    to instanceof Cidr ? to.contains(IpAddress.parse(value)) : `${to}` === `${value}`;
  const holds = (one): boolean => {
    const value = values.get(one.field);
    if (one.fields) return one.in === "with_way_out";
    if (value === undefined) return false;
    if ("hasAnyOf" in one) return (value & one.hasAnyOf) !== 0;
    return "is" in one ? isEqual(value, one.is) : !isEqual(value, one.isNot);
  };
  const verdict = rules.find((rule) => rule.slice(0, -1).every(holds)).at(-1);
  return verdict.reject ? "reject" : verdict;
}

function guardsWith(openMetadata?: string[]) {
  const empty = { workloads: [], forwarded: [], tunnels: [], overlayPrefixes: [], vxlanPorts: [] };
  const gateway = gatewayTable({ ...empty, openMetadata }, new Set()).chains
    .find(({ name }) => name === "forward").rules;
  const pods = { prefix: "10.244.0.0/24", hasWayOut: true, openMetadata };
  const link = { name: "ag-pods", ip: "10.64.0.2", lans: [], pods };
  const ofPods = planForwarding([link], { own: [], open: [] }).chains
    .find(({ name }) => name === "out_of_cni0").rules;
  return {
    gateway: (packet: string) => verdictOf(gateway, ["gw1", "uplink0"], packet),
    pods: (packet: string) => verdictOf(ofPods, ["cni0", "eth0"], packet),
  };
}

for (const guard of ["gateway", "pods"]) {
  Deno.test(`${guard}: metadata is refused, and DNS and health probes at Azure's address pass`, () => {
    const verdict = guardsWith()[guard];
    for (
      const to of [
        `${ALIBABA} 80`,
        `${ALIBABA} 443`,
        `${ORACLE} 80`,
        `${AZURE} 80`,
        `${AZURE} 32526`,
      ]
    ) {
      assert.equal(verdict(`tcp ${to}`), "reject", to);
    }
    for (
      const packet of [
        "tcp 198.51.100.1 80",
        "udp 100.100.2.136 53",
        `udp ${AZURE} 53`,
        `tcp ${AZURE} 53`,
        // A probe may have any source port.
        `tcp ${AZURE} 32526 established`,
      ]
    ) assert.equal(verdict(packet), "accept", packet);
  });

  Deno.test(`${guard}: the setting opens only its own addresses`, () => {
    const verdict = guardsWith([AZURE, "fd00:ec2::254"])[guard];
    assert.deepEqual([AZURE, ALIBABA].map((to) => verdict(`tcp ${to} 80`)), ["accept", "reject"]);
  });
}

Deno.test("pods: the setting opens a link-local metadata address", () => {
  const packet = "tcp 169.254.169.254 80";
  assert.equal(guardsWith().pods(packet), "reject");
  assert.equal(guardsWith(["169.254.169.254"]).pods(packet), "accept");
});

Deno.test("outside:public has no metadata service, but has Azure's name server", () => {
  const [from, to] = ["any", "outside:public"].map((end) => parseRuleEnd(end));
  const party = (address, isOutside) => ({
    address: IpAddress.parse(address),
    names: [],
    isOutside,
  });
  const isPublic = (address, port) =>
    matcherOf({ from, to, protocol: "any", ports: [] })(
      { protocol: "tcp", port },
      party("10.64.0.2", false),
      party(address, true),
    );
  assert.ok(isPublic(AZURE, 53));
  for (const address of [...METADATA_ADDRESSES, "64:ff9b::a9fe:a9fe", "64:ff9b::a83f:8110"]) {
    assert.equal(isPublic(address, 80), false, address);
  }
});

Deno.test("open-metadata takes only metadata addresses, and reaches the hosts", async () => {
  await using scene = new Scene();
  const { state } = scene.control;
  const onHost = () => projectWhole(state, state.nodeByName("host2").id).openMetadata;
  for (const wrong of ["169.254.71.1", "100.64.0.0/10", "azure"]) {
    const { code, stderr } = await scene.run(`settings set open-metadata=${wrong}`);
    assert.equal(code, 1);
    assert.match(stderr, /168\.63\.129\.16/);
  }
  await scene.must(`settings set open-metadata=${AZURE},${ALIBABA}`);
  assert.deepEqual(onHost(), [AZURE, ALIBABA]);
  await scene.must("settings set open-metadata=default");
  assert.equal(onHost(), undefined);
});
