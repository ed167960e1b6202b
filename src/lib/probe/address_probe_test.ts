import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { IpAddress } from "../../base/mod.ts";
import { realClock } from "../../base/testing/clock.ts";
import { probeAddress } from "./address_probe.ts";

const PATIENCE_MS = 400;

Deno.test("a host that answers is not silent, although the prober's thread stalls for longer than its patience", async () => {
  const host = createSocket("udp4");
  host.on("message", (bytes, from) => host.send(bytes, from.port, from.address));
  host.bind(0, "127.0.0.1");
  await once(host, "listening");
  const address = IpAddress.parse("127.0.0.1");
  const asked = {
    source: address,
    address,
    port: host.address().port,
    payload: new Uint8Array(16),
  };
  try {
    const result = probeAddress({ ...asked, clock: realClock, patienceMs: PATIENCE_MS });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PATIENCE_MS + 100);
    assert.equal(await result, "answered");
  } finally {
    host.close();
  }
});
