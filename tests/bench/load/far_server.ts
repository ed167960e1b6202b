/**
 * A name server on 127.0.0.1 that gives every name an address after 200 ms. It does not use the runtime's socket,
 * whose queue is too short for a burst.
 *
 * @module
 */
import { Watcher } from "../../../src/lib/sys/mod.ts";

const ANSWER_MS = 200;
const RECORD = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 203, 0, 113, 5];

const address = { namespace: null, ip: "127.0.0.1", port: 53 };
const socket = new Watcher().openDatagrams(address, (query, from) => {
  const reply = Uint8Array.of(...query.subarray(0, query.indexOf(0, 12) + 5), ...RECORD);
  reply.set([0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0], 2);
  setTimeout(() => socket.send(reply, from), ANSWER_MS);
});
