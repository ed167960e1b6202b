// needs: root
import assert from "node:assert/strict";
import { socketAddress } from "../../base/mod.ts";
import { eventually } from "../../base/testing/clock.ts";
import { DATAGRAM_MAGIC } from "../../lib/paths/mod.ts";
import { holdPort, inNamespace, Watcher } from "../../lib/sys/mod.ts";
import { openLoopback } from "../../lib/sys/testing/loopback.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import { PathSockets } from "./path_sockets.ts";

function datagramOf(length) {
  const bytes = new Uint8Array(length);
  new DataView(bytes.buffer).setUint32(0, DATAGRAM_MAGIC);
  return bytes;
}

for (const [family, ip, table] of [[4, "127.0.0.1", "raw"], [6, "::1", "raw6"]]) {
  Deno.test(`one raw socket of IPv${family} serves the carrier's port and the spare ports that are open`, async () => {
    using namespace = openLoopback();
    await using watcher = new Watcher();
    const inside = (action) => inNamespace(namespace, action);
    const [received, answers] = [[], []];
    const host = {
      holdPort: ({ protocol, hostAddress, hostPort }) =>
        holdPort({ namespace, protocol, address: hostAddress, port: hostPort }),
    };
    const onDatagram = ({ length }, { source }) => received.push([source, length]);
    const sockets = inside(() => new PathSockets(family, { host, watcher, onDatagram }));
    using closing = new DisposableStack();
    closing.defer(() => sockets.close());

    const taken = holdPort({ namespace, protocol: "udp", address: ip, port: 1234 });
    closing.defer(() => taken.close());

    const ports = [40001, 40002, 40003];
    assert.deepEqual([...ports, 1234].map((port) => sockets.open(port)), [true, true, true, false]);
    sockets.closePort(40002);
    const listed = inside(() => Deno.readTextFileSync(`/proc/thread-self/net/${table}`));
    assert.equal(listed.trim().split("\n").slice(1).length, 1, listed);

    const peer = watcher.openSharedPort(
      { namespace, family, port: 1234, magic: DATAGRAM_MAGIC, maxPacketBytes: 2000 },
      (_, { port }) => answers.push(port),
    );
    // Only the carrier's port takes long datagrams.
    peer.send(datagramOf(1000), socketAddress(ip, 40001));
    for (const port of [...ports, 40004, 1234]) peer.send(datagramOf(8), socketAddress(ip, port));
    peer.send(datagramOf(1000), socketAddress(ip, CARRIER_PORT));
    await eventually(() => received.some(([source]) => source === ip) && answers.length > 0);
    assert.deepEqual(received, [[40001, 8], [40003, 8], [ip, 1000]]);

    answers.length = 0;
    const place = socketAddress(ip, 1234).address;
    for (const source of [...ports, ip]) {
      inside(() => sockets.send(datagramOf(8), { place, source }));
    }
    await eventually(() => answers.includes(CARRIER_PORT));
    assert.deepEqual(answers, [40001, 40003, CARRIER_PORT]);
  });
}
