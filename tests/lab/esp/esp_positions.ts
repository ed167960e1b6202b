import { concatBytes, IpAddress } from "../../../src/base/mod.ts";
import {
  Connection,
  deleteSa,
  dumpSas,
  getReplayState,
  type Sa,
  setReplayState,
} from "../../../src/lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../../src/lib/sys/mod.ts";

/**
 * Sets the sequence numbers of all SAs of a host, as if they had carried this many packets: the last number that
 * was sent, or the highest that was received.
 */
export function setSequences(netns: string, address: string, sequence: bigint): void {
  withXfrm(netns, (connection) => {
    for (const { source, destination, spi } of connection.dump(dumpSas())) {
      const { replay } = connection.get(getReplayState({ destination, spi }));
      const isOutbound = String(source) === String(IpAddress.parse(address));
      connection.request(setReplayState({ destination, spi }, {
        inbound: isOutbound ? 0n : sequence,
        outbound: isOutbound ? sequence : 0n,
        windowPackets: replay?.windowPackets ?? 0,
      }));
    }
  });
}

const XFRMA_LTIME_VAL = 9;
/** `struct xfrm_aevent_id`, with which a request about the counters of an SA begins. */
const AEVENT_ID_BYTES = 48;

/** What a test makes an SA believe that it has sent. */
export interface Sent {
  readonly packets?: bigint;
  readonly bytes?: bigint;
  /** It must not go back. By default it stays. */
  readonly sequence?: bigint;
}

/** Sets the counters of the SAs that send from an address. The kernel compares them with the limits at the next packet. */
export function setSent(netns: string, address: string, sent: Sent, spi?: number): void {
  withXfrm(netns, (connection) => {
    for (const sa of connection.dump(dumpSas())) {
      if (String(sa.source) !== address || sa.spi !== (spi ?? sa.spi)) continue;
      const request = setReplayState(sa, { ...sa.replay, outbound: sent.sequence ?? 0n });
      const counters = new DataView(new ArrayBuffer(36));
      counters.setUint16(0, counters.byteLength, true);
      counters.setUint16(2, XFRMA_LTIME_VAL, true);
      const { packets, bytes, addedSeconds, usedSeconds } = { ...sa.use, ...sent };
      for (const [at, value] of [bytes, packets, addedSeconds, usedSeconds ?? 0n].entries()) {
        counters.setBigUint64(4 + 8 * at, value, true);
      }
      const head = request.payload.slice(0, "sequence" in sent ? undefined : AEVENT_ID_BYTES);
      connection.request({
        ...request,
        payload: concatBytes(head, new Uint8Array(counters.buffer)),
      });
    }
  });
}

/** Deletes the SAs that send from an address, as the kernel does at a hard limit. */
export function endOutboundSas(netns: string, address: string): void {
  const sas = outboundSas(netns, address);
  withXfrm(netns, (connection) => sas.forEach((sa) => connection.request(deleteSa(sa))));
}

/** The SAs that send from an address. */
export function outboundSas(netns: string, address: string): Sa[] {
  return withXfrm(netns, (connection) => connection.dump(dumpSas()))
    .filter(({ source }) => String(source) === address);
}

/** The lowest sequence number of all SAs of a host. */
export function lowestSequence(netns: string): bigint {
  return withXfrm(netns, (connection) => {
    const reached = connection.dump(dumpSas()).map(({ destination, spi }) => {
      const { replay } = connection.get(getReplayState({ destination, spi }));
      const [sent, received] = [replay?.outbound ?? 0n, replay?.inbound ?? 0n];
      return sent > received ? sent : received;
    });
    return reached.reduce((low, next) => next < low ? next : low);
  });
}

function withXfrm<T>(netns: string, action: (connection: Connection) => T): T {
  using namespace = openNamespace(netns);
  const connection = new Connection(openNetlinkSocket({ family: "xfrm", namespace }));
  try {
    return action(connection);
  } finally {
    connection.close();
  }
}
