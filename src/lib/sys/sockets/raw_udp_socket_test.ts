// needs: root
import assert from "node:assert/strict";
import { socketAddress } from "../../../base/mod.ts";
import { eventually } from "../../../base/testing/clock.ts";
import { closeDescriptor } from "../descriptor.ts";
import { openLoopback } from "../testing/loopback.ts";
import { Watcher } from "../watcher.ts";
import { RawUdpSocket } from "./raw_udp_socket.ts";

const SHARED = { family: 4, port: 19998, magic: 0x00010203 } as const;
const THERE = socketAddress("127.0.0.1", SHARED.port);

Deno.test("a shared port answers from the port, and its holder still gets each datagram", async () => {
  using namespace = openLoopback();
  await using watcher = new Watcher();
  const [held, answers]: [string[], string[]] = [[], []];
  watcher.openDatagrams(
    { namespace, ip: THERE.host, port: THERE.port },
    (bytes) => held.push(bytes.join()),
  );
  const shared = watcher.openSharedPort(
    { namespace, ...SHARED },
    (bytes, from) => shared.send(bytes, from),
  );
  const client = watcher.openDatagrams(
    { namespace, ip: "127.0.0.2", port: 1234 },
    (bytes, { address }) => answers.push(`${bytes.join()} from ${address}`),
  );
  client.send(Uint8Array.of(0, 1, 2, 3, 9), THERE);
  await eventually(() => answers.length > 0 && held.length > 0);
  assert.deepEqual([answers, held], [["0,1,2,3,9 from 127.0.0.1:19998"], ["0,1,2,3,9"]]);
  shared.close();
  assert.equal(shared.send(Uint8Array.of(1), THERE), false);
});

Deno.test("the kernel queues no other datagram for a shared port, and one that is too long is left out", async () => {
  using namespace = openLoopback();
  await using watcher = new Watcher();
  const socket = new RawUdpSocket({ namespace, ...SHARED });
  const client = watcher.openDatagrams({ namespace, ip: "127.0.0.2", port: 1234 }, () => {});
  client.send(Uint8Array.of(0, 1, 2, 3), socketAddress(THERE.host, 19999));
  client.send(Uint8Array.of(8, 1, 2, 3), THERE);
  client.send(Uint8Array.of(0, 1), THERE);
  client.send(Uint8Array.of(0, 1, 2, 3, ...new Uint8Array(1000)), THERE);
  client.send(Uint8Array.of(0, 1, 2, 3), THERE);
  const received: number[] = [];
  let queued = 0;
  await eventually(() => {
    while (socket.receive(({ length }) => received.push(length))) queued++;
    return received.length > 0;
  });
  closeDescriptor(socket.fd);
  assert.deepEqual({ queued, received }, { queued: 2, received: [4] });
});

Deno.test("a shared port of IPv6 gets only its datagrams, with their sender", async () => {
  using namespace = openLoopback();
  await using watcher = new Watcher();
  const received: string[] = [];
  const open = (port: number) =>
    watcher.openSharedPort(
      { ...SHARED, namespace, family: 6, port },
      (bytes, { address }) => received.push(`${port}: ${bytes.join()} from ${address}`),
    );
  open(SHARED.port);
  const client = open(1234);
  client.send(Uint8Array.of(0, 1, 2, 3), socketAddress("::1", 19999));
  client.send(Uint8Array.of(8, 1, 2, 3), socketAddress("::1", SHARED.port));
  // The receiver's kernel drops it unless its checksum is right.
  client.send(Uint8Array.of(0, 1, 2, 3, 9), socketAddress("::1", SHARED.port));
  await eventually(() => received.length > 0);
  assert.deepEqual(received, ["19998: 0,1,2,3,9 from [::1]:1234"]);
});
