import { createSocket } from "node:dgram";
import {
  type Bytes,
  type Clock,
  concatBytes,
  encodeUtf8,
  equalBytes,
  IpAddress,
  scheduleTimeout,
} from "../../base/mod.ts";
import type { ProbeResult } from "../../model/mod.ts";

/**
 * When the probe is sent. A network on which all five packets are lost is too bad for a cluster. The last
 * ones are for a busy host, which must not be called unreachable.
 */
const SEND_AFTER_MS = [0, 150, 400, 1_000, 2_000];
const GIVE_UP_AFTER_MS = 3_000;

/**
 * Whether a joining host really answers at this address. It has to send back 16 random bytes that it gets by
 * UDP, on the port for VXLAN packets. So a firewall between the two, or an address that is not routed, shows
 * when the host joins.
 *
 * The probe comes from `source`, as later packets will: a host with a strict `rp_filter` refuses packets when
 * it would answer by a different interface.
 */
export async function probeAddress(
  options: {
    /** An address of this host. */
    readonly source: IpAddress;
    readonly address: IpAddress;
    readonly port: number;
    readonly payload: Uint8Array;
    readonly clock: Clock;
    /** How long to wait for an answer; absent: three seconds. */
    readonly patienceMs?: number;
  },
): Promise<ProbeResult> {
  const { source, address, port, payload, clock, patienceMs = GIVE_UP_AFTER_MS } = options;
  const socket = createSocket(address.family === 4 ? "udp4" : "udp6");
  const cancels: (() => void)[] = [];
  try {
    return await new Promise<ProbeResult>((resolve) => {
      socket.on("message", (message: Uint8Array) => {
        if (!equalBytes(message.subarray(0, payload.length), payload)) return;
        const seen = new TextDecoder().decode(message.subarray(payload.length));
        resolve(seen === "" || seen === `${source}` ? "answered" : "translated");
      });
      socket.on("error", () => resolve("silent"));
      const send = () =>
        socket.send(payload, port, String(address), (error) => {
          // There is no route: the kernel reports that at once.
          if (error !== null) resolve("silent");
        });
      socket.bind({ address: String(source), port: 0 }, () => {
        for (const delayMs of SEND_AFTER_MS) cancels.push(clock.schedule(delayMs, send));
      });
      cancels.push(scheduleTimeout(clock, patienceMs, () => resolve("silent")));
    });
  } finally {
    for (const cancel of cancels) cancel();
    socket.close();
  }
}

/** What a host sends back: the probe and its source address, by which the sender finds a NAT. */
export function answerToProbe(probe: Uint8Array, source: string): Bytes {
  return concatBytes(probe, encodeUtf8(`${IpAddress.parse(source)}`));
}
