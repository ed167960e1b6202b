/**
 * How a VXLAN device comes to send from one UDP port alone. IPsec policies know an encrypted network by that port, and a
 * NAT knows the carrier by it.
 *
 * The kernel hashes each flow into the device's range of ports (`udp_flow_src_port`). Up to Linux 6.18 it leaves out the
 * range's upper end, and 7.2 includes it. Equal ends mean the `ip_local_port_range` of the namespace that has the device.
 *
 * | the kernel's range | the device's range | the namespace's range |
 * | ------------------ | ------------------ | --------------------- |
 * | excludes its end   | P, P + 1           | any                   |
 * | includes its end   | P, P               | P, P                  |
 *
 * The second row works on all kernels. But a device's range cannot be changed, and releases up to 0.2.0 know only the
 * first row. So the first one stays where it works: an upgrade, and the way back, replace no device there.
 */
import { Connection, setLink, type SourcePorts, throwIfRefused } from "../../lib/netlink/mod.ts";
import type { Host } from "./host.ts";
import {
  createTrialUnderlay,
  createTrialVxlan,
  sendTrialFlows,
  TRIAL_FLOWS,
  TRIAL_PORT,
  TRIAL_RECEIVER,
  TRIAL_SENDER,
  trialUnderlayRequests,
  trialVxlanRequests,
} from "./trial_tunnel.ts";

/** Whether the kernel uses the upper end of a device's range of source ports. */
export type RangeEnd = "excluded" | "included";

/** The setting from which a device takes its ports, if the ends of its own range are equal. */
export const LOCAL_PORT_RANGE = "net/ipv4/ip_local_port_range";

/** The range of a plain device. It is the kernel's default, which the namespace may not keep. */
export const ANY_SOURCE_PORT: SourcePorts = { low: 32_768, high: 60_999 };

/** The range of a device that sends only from `port`. Its namespace needs {@linkcode sourcePortSettings}. */
export function onlyFrom(port: number, end: RangeEnd): SourcePorts {
  return { low: port, high: end === "excluded" ? port + 1 : port };
}

/** Whether a device has the range {@linkcode onlyFrom} its own port. */
export function isOnlyFromOwnPort(
  { port, sourcePorts }: { readonly port: number; readonly sourcePorts: SourcePorts },
  end: RangeEnd,
): boolean {
  const { low, high } = onlyFrom(port, end);
  return sourcePorts.low === low && sourcePorts.high === high;
}

/** Whether a device takes its ports from {@linkcode LOCAL_PORT_RANGE}. */
export function followsNamespace({ low, high }: SourcePorts): boolean {
  return low >= high;
}

/**
 * What the namespace of such a device needs before the device goes up. Afterwards, every device there that
 * {@linkcode followsNamespace} sends from `port`.
 */
export function sourcePortSettings(
  port: number,
  end: RangeEnd,
): readonly (readonly [name: string, value: string])[] {
  // The kernel shows the two numbers with a tab between them.
  return end === "excluded" ? [] : [[LOCAL_PORT_RANGE, `${port}\t${port}`]];
}

/** A process has one kernel. */
let knownEnd: RangeEnd | undefined;

/**
 * Finds out by trying, because distributions take changes into older kernels. The first call takes some tens of ms.
 *
 * @throws when the trial fails. A guess would replace devices that are right.
 */
export function findRangeEnd(host: Host): RangeEnd {
  return knownEnd ??= tryRangeEnd(host);
}

/** In a packet of the tunnel: behind the headers of Ethernet and IPv4. */
const SOURCE_PORT_OFFSET = 34;
const ETH_P_IP = 0x0800;

function tryRangeEnd(host: Host): RangeEnd {
  using opened = new DisposableStack();
  const namespace = opened.adopt(host.createUnnamed(), (one) => one.close());
  const route = opened.adopt(new Connection(host.openTransport(namespace)), (one) => one.close());
  throwIfRefused(route.batch([
    createTrialUnderlay(namespace),
    setLink(TRIAL_RECEIVER.index, { up: true }),
    ...trialUnderlayRequests(TRIAL_SENDER, TRIAL_RECEIVER),
    createTrialVxlan(TRIAL_SENDER, namespace, { sourcePorts: onlyFrom(TRIAL_PORT, "excluded") }),
    ...trialVxlanRequests(TRIAL_RECEIVER),
  ]));
  const what = { interfaceIndex: TRIAL_SENDER.index, etherType: ETH_P_IP };
  const ports = host.captureSent(namespace, what, () => sendTrialFlows(host, namespace))
    .map((packet) => new DataView(packet.buffer, packet.byteOffset).getUint16(SOURCE_PORT_OFFSET));
  if (ports.length !== TRIAL_FLOWS) {
    throw new Error(
      `Cannot determine this kernel's VXLAN source ports: saw ${ports.length} of ` +
        `${TRIAL_FLOWS} packets`,
    );
  }
  return ports.every((port) => port === TRIAL_PORT) ? "excluded" : "included";
}
