// needs: root vxlan nft bridge-nf
import assert from "node:assert/strict";
import { FAULT_TABLE } from "../../../src/health/fault_table.ts";
import { type LabNetwork, until } from "../overlay/overlay_lab.ts";
import { CLOSED, ofHost, OUTSIDE, sceneTest } from "./scene.ts";

/** The partner is behind the default route. Host 1 is the router, and has two further addresses. */
const [PREFIX, PARTNER] = ["203.0.113.0/24", "203.0.113.10"];
const [FIXED, OTHER, FAR] = ["192.0.2.101", "192.0.2.102", "10.64.0.3"];

function shop(source: string): LabNetwork {
  return {
    name: "shop",
    internal: false,
    endpoints: [
      ofHost("shop", 1),
      { host: 2, number: 3, workload: "far" },
      { host: 1, number: 4, workload: "near" },
    ],
    routes: [{ prefix: PREFIX, via: 101, source }],
  };
}

const BANK: LabNetwork = {
  name: "bank",
  internal: false,
  endpoints: [{ host: 1, number: 2, workload: "teller" }],
};

sceneTest("a route's traffic leaves with its fixed source, or not at all", async (scene, lab) => {
  await scene.add("far", "near", "teller");
  await scene.sh(3, `ip link set lo up; ip address add ${PARTNER}/32 dev lo`);
  const address = (verb: string, ip: string) =>
    scene.sh(1, `ip address ${verb} ${ip}/32 dev under0`);
  for (const ip of [FIXED, OTHER]) await address("add", ip);
  const masquerade = (priority: number) =>
    scene.sh(
      1,
      `nft "table ip other; delete table ip other; table ip other { chain out {
        type nat hook postrouting priority ${priority}; ip daddr ${PARTNER} masquerade; }; }"`,
    );
  await masquerade(100);
  const faults = () => lab.reconciler(1).result.faults.map(({ code }) => code).join();
  const hasFaults = (codes: string) =>
    until(`the faults [${codes}]`, () => Promise.resolve(faults() === codes));
  const sent = () => scene.leaving(() => scene.send("near", `${PARTNER}/9`));

  await lab.apply([1, 2], [shop(FIXED), BANK]);
  for (const workload of ["far", "near"]) assert.equal(await scene.ask(workload, PARTNER), FIXED);
  for (const other of ["teller", 1]) assert.equal(await scene.ask(other, PARTNER), "192.0.2.1");
  // With one source port, all datagrams belong to one flow.
  await scene.sh("near", "echo 4000 4000 >/proc/sys/net/ipv4/ip_local_port_range");
  assert.deepEqual(await sent(), [`${FIXED} > ${PARTNER}:9`]);
  assert.deepEqual([faults(), await lab.reconciler(1).plan()], ["", []]);
  const ruleset = await scene.sh(1, "nft list ruleset");
  assert.match(ruleset, new RegExp(`chain fixed_source {[^}]* snat to ${FIXED}\\n`));
  assert.match(ruleset, new RegExp(`chain only_fixed_source {[^}]* != ${FIXED} drop\\n`));

  // The partner can only answer, even if it has a route to the network.
  await scene.sh(3, `ip route add ${FAR} via 192.0.2.1 src ${PARTNER}`);
  await scene.send(3, `${FAR}/9`);
  assert.equal(await scene.knock(3, FAR), CLOSED);
  assert.equal(await scene.ask("far", PARTNER), FIXED);
  assert.equal(await scene.strays("far"), 0);

  await lab.apply([1], [shop(OTHER), BANK]);
  assert.deepEqual(await sent(), [`${OTHER} > ${PARTNER}:9`]);

  await address("delete", OTHER);
  await hasFaults("source-missing");
  assert.deepEqual(await sent(), []);
  assert.equal(await scene.ask("teller", PARTNER), "192.0.2.1");
  await address("add", OTHER);
  await hasFaults("");

  await scene.sh(1, "ip route delete default");
  await hasFaults("source-unrouted");
  await scene.sh(1, `ip route add default via ${OUTSIDE}`);
  await until("the route is back", async () => await scene.knock("far", PARTNER) === OTHER);

  // Another program translates first.
  await masquerade(-190);
  await scene.sh("near", "echo 4001 4001 >/proc/sys/net/ipv4/ip_local_port_range");
  assert.deepEqual(await sent(), []);
});

sceneTest(
  "a source on a second interface is a fault until a rule leads there",
  async (scene, lab) => {
    const SECOND = "198.51.100.7";
    await scene.add("far", "near");
    await scene.plug("provider", 1, "eth1", "198.51.100.1");
    await scene.sh("provider", `ip address add ${PARTNER}/32 dev lo`);
    await scene.sh(
      1,
      `ip address add ${SECOND}/24 dev eth1; ip route add default via 198.51.100.1 table 100
    ip rule add from ${SECOND} table 100; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter`,
    );
    await lab.apply([1, 2], [shop(SECOND)]);
    const faults = () => lab.reconciler(1).result.faults;
    const notices = () =>
      faults().map(({ code, subject, arguments: values }) =>
        FAULT_TABLE[code].notice({ ...values, subject, host: "host1", ssh: "" })
      );
    assert.equal(await scene.knock("far", PARTNER), CLOSED);
    const [{ title, text, command }] = notices();
    assert.match(`${title} ${text}`, /through eth1 via 198.51.100.1 .* find under0 via 192.0.2.3/);

    await scene.sh(1, command);
    for (const workload of ["far", "near"]) {
      assert.equal(
        await scene.ask(workload, PARTNER),
        SECOND,
      );
    }
    assert.match(await scene.sh(1, `ip route get ${PARTNER}`), /dev under0/);
    // The audit would notice the rule within 30 seconds. A new address is news at once.
    await scene.sh(1, `ip address add ${OTHER}/32 dev under0`);
    await until("the end of the fault", () => Promise.resolve(faults().length === 0));
  },
);
