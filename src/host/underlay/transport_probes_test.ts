// needs: root
import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { systemRandom, Watcher } from "../../lib/sys/mod.ts";
import { transportProbesOn } from "./transport_probes.ts";

for (const [from, to] of [["127.0.0.2", "127.0.0.3"], ["::1", "::1"]]) {
  Deno.test(`probes from ${from} pass only to a host that answers their payload`, async () => {
    await using watcher = new Watcher();
    const [source, address] = [IpAddress.parse(from), IpAddress.parse(to)];
    const [prober, peer] = [transportProbesOn(watcher), transportProbesOn(watcher)];
    await Promise.all((["esp", "udp"] as const).map(async (transport) => {
      const end = { transport, source, payload: systemRandom.bytes(16) };
      peer.answer({ ...end, source: address });
      assert.equal(await prober.probe(end, address), "passed");
      const other = { ...end, payload: systemRandom.bytes(16) };
      const results = [prober.probe(other, address), prober.probe(other, address, 9)];
      // Nothing echoes at the control port, so the silence proves nothing.
      assert.deepEqual(await Promise.all(results), ["blocked", "unknown"]);
    }));
    peer.close();
    assert(prober.espReceived > 0 && peer.espReceived > 0);
  });
}
