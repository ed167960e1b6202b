import assert from "node:assert/strict";
import { chooseAddress } from "./addresses.ts";

const OLD = { id: "n", name: "shop", subnet: "10.64.2.0/23", internal: false, encrypted: false };
const SHOP = { ...OLD, subnet6: "fd00:64::/64" };

Deno.test("an address of either family chooses the endpoint's IPv4 address", async () => {
  const choose = (...wanted: string[]) => chooseAddress(wanted, () => Promise.resolve(SHOP));
  assert.equal(await choose(), undefined);
  assert.equal(await choose("FD00:64:0::10a/64"), "10.64.3.10");
  assert.equal(await choose("10.64.2.9/23", "fd00:64::9"), "10.64.2.9");
  await assert.rejects(choose("10.64.2.9", "fd00:64::a"), /Choose one of 10.64.2.9, fd00:64::a/);
  await assert.rejects(choose("10.64.2.9", "10.64.2.8"), /can have only one address/);
  for (const outside of ["fd00:64::200", "fd00:63::9"]) {
    await assert.rejects(choose(outside), /are fd00:64::2 to fd00:64::1fe/);
  }
  await assert.rejects(choose("fd00:::9"), /is not an IP address/);
  await assert.rejects(
    chooseAddress(["fd00:64::9"], () => Promise.resolve(OLD)),
    /shop has no IPv6/,
  );
});

Deno.test("an IPv4 address costs no question to the leader", async () => {
  assert.equal(await chooseAddress(["10.64.2.9"], () => assert.fail("asked")), "10.64.2.9");
});
