import assert from "node:assert/strict";
import { underlayMtuBytesFor } from "../../../protocol/mod.ts";
import { lowerMtuCommand } from "./lower_mtu.ts";

Deno.test("the MTU suggested in a switchover fits the path that carried the plain network", () => {
  const network = { name: "shop", keys: {}, switchover: { step: "test" } };
  for (const vtepAddress of ["192.0.2.1", "2001:db8::1"]) {
    const onWire = (bytes, encrypted) => underlayMtuBytesFor(bytes, { vtepAddress, encrypted });
    for (const chosen of [1397, 1398, 1399, 1400]) {
      const command = lowerMtuCommand(network, vtepAddress, {
        neededBytes: onWire(chosen, true),
        routeBytes: null,
      });
      const suggested = Number(command.match(/^agent network update shop --mtu (\d+)$/)[1]);
      const slack = onWire(chosen, false) - onWire(suggested, true);
      assert(slack >= 0 && slack < 8, `${chosen}: ${command}`);
    }
  }
});

Deno.test("otherwise an MTU is suggested only for a known limit that the network accepts", () => {
  const suggest = (routeBytes, more = {}) =>
    lowerMtuCommand({ name: "shop", keys: null, ...more }, "192.0.2.1", {
      neededBytes: 1500,
      routeBytes,
    });
  assert.equal(suggest(1300), "agent network update shop --mtu 1250");
  assert.equal(suggest(1300, { subnet6: "fd00::/64" }), null);
  assert.equal(suggest(600), null);
  assert.equal(suggest(null), null);
});
