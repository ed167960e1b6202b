import assert from "node:assert/strict";
import fc from "fast-check";
import type { Id } from "../../base/mod.ts";
import { saKey } from "./picture.ts";
import { bootKeyOf, HOST, networkOf, peerOf, SimulatedIpsec } from "./testing/ipsec.ts";

/** The last bytes of the addresses of this host and two peers, and whether the first peer has a new boot key. */
const move = fc.record({
  places: fc.shuffledSubarray([1, 2, 3, 4], { minLength: 3, maxLength: 3 }),
  hasNewKey: fc.boolean(),
  isRotated: fc.boolean(),
});

Deno.test("hosts move and exchange addresses: the port stays blocked, and each key is installed once, for one peer", () => {
  fc.assert(
    fc.property(fc.array(move, { minLength: 2, maxLength: 6 }), (moves) => {
      const madeFor = new Map<unknown, Id>();
      // The simulated kernel itself fails when a key is installed twice.
      const kernel = new SimulatedIpsec((step) => {
        assert.notEqual(step.kind, "delete-block");
        if (step.kind === "set-guard") assert.deepEqual(step.ports, [20_001]);
        if (step.kind === "add-sa") madeFor.set(saKey(step.sa), step.sa.peer);
      });
      kernel.guard = { table: "missing" };
      let [epochs, key] = [[1], 10];

      /** Returns the number of peers to which this host sends. */
      const reconcile = (places: readonly number[]) => {
        const [own = "", second = "", third = ""] = places.map((place) => `192.0.2.${place}`);
        const peers = [
          peerOf(2, { vtepAddress: second, receives: epochs, bootKey: bootKeyOf(key) }),
          peerOf(3, { vtepAddress: third, receives: epochs }),
        ];
        kernel.reconcile({ ...networkOf(epochs, peers), host: { ...HOST, vtepAddress: own } });
        let open = 0;
        for (const { kind, place } of kernel.picture.policies(20_001).values()) {
          if (kind !== "peer" || place.spi === null) continue;
          const receiver = peers.find(({ vtepAddress }) => vtepAddress === `${place.destination}`);
          assert.equal(`${place.source}`, own);
          assert.equal(madeFor.get(saKey({ ...place, spi: place.spi })), receiver?.nodeId);
          open++;
        }
        return open;
      };

      for (const { places, hasNewKey, isRotated } of moves) {
        if (hasNewKey) key++;
        if (reconcile(places) < 2) {
          assert.match(kernel.status(), new RegExp(`wants after ${epochs[0]}$`));
        }
        if (!isRotated) {
          continue;
        }
        epochs = [epochs.length + 1, ...epochs];
        assert.equal(reconcile(places), 2, "a new epoch opens every pair");
      }
    }),
    { numRuns: 500 },
  );
});
