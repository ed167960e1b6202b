import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { Pools } from "./pools.ts";

const VAULT = { id: "v", name: "vault", subnet: "10.64.0.0/24", encrypted: true, internal: false };

/** Makes dockerd's calls, and returns the networks that they created. */
async function create(ipamOptions, driverOptions = {}) {
  const made = [];
  const pools = new Pools({
    offlineNetworks: () => null,
    joinableNetworks: () => [VAULT],
    tryNetwork: () => ({ subnet: "10.64.1.0/24" }),
    makeNetwork: (network) => made.push(network),
    newId: () => "n",
    hideSubnet() {},
  }, new HandClock());
  const { Pool } = await pools.request({
    Pool: "",
    SubPool: "",
    V6: false,
    Options: { network: "new", ...ipamOptions },
  });
  await pools.create({
    IPv4Data: [{ AddressSpace: "agent", Pool }],
    Options: { "com.docker.network.generic": driverOptions },
  });
  return made;
}

Deno.test("Docker creates no network whose protection would be ignored", async () => {
  for (const options of [{ encrypt: "" }, { internal: "true" }, { egress: "deny" }]) {
    await assert.rejects(create(options), /IPAM option/);
    await assert.rejects(create({}, options), /no option/);
  }
  await assert.rejects(create({ encrypted: "true" }), /--opt encrypted/);
  await assert.rejects(create({ network: "vault", internal: "true" }), /--internal/);
});

Deno.test("unrelated and satisfied IPAM options are accepted", async () => {
  assert.equal((await create({ foo: "bar" }, { encrypted: "" }))[0].encrypted, true);
  assert.deepEqual(await create({ network: "vault", encrypted: "" }), []);
  assert.deepEqual(await create({ network: "vault" }), []);
});

Deno.test("creating an announced network in Docker sends no request to the leader", async () => {
  const id = "a".repeat(26);
  const pools = new Pools({
    offlineNetworks: () => null,
    announcedNetworks: () => [{ ...VAULT, id }],
    joinableNetworks: () => assert.fail("the leader was asked"),
  }, new HandClock());
  const call = { Pool: VAULT.subnet, SubPool: "", V6: false, Options: { network: id } };
  assert.equal((await pools.request(call)).PoolID, id);
});

Deno.test("a host that loses its leader during the call answers from its saved networks", async () => {
  let saved = null;
  const pools = new Pools({
    offlineNetworks: () => saved,
    joinableNetworks() {
      saved = [VAULT];
      throw new Error("no leader");
    },
  }, new HandClock());
  const request = (network) =>
    pools.request({ Pool: VAULT.subnet, SubPool: "", V6: false, Options: { network } });
  assert.equal((await request("vault")).PoolID, VAULT.id);
  await assert.rejects(request("other"), /no leader/);
});
