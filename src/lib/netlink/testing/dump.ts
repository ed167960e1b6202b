import { NLM_F_MULTI, NLMSG_DONE } from "../constants.ts";
import { decodeMessages, encodeRequests } from "../message.ts";

/** A transport that answers every dump with the objects that these requests would create. */
export function dumping(objects) {
  const queue = [];
  return {
    portId: 0,
    send(datagram) {
      const [{ sequence }] = decodeMessages(datagram);
      for (const message of [...objects, { type: NLMSG_DONE, payload: new Uint8Array(4) }]) {
        queue.push(encodeRequests([{ ...message, flags: NLM_F_MULTI }], sequence));
      }
    },
    receive: () => queue.shift() ?? null,
    close() {},
  };
}
