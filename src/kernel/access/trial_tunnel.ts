/** A VXLAN tunnel between temporary namespaces, in which the agent tries what the kernel does with many flows. */
import { IpAddress, type MacText } from "../../base/mod.ts";
import {
  addAddress,
  createLink,
  replaceFdbEntry,
  replaceNeighbour,
  type Request,
  setLink,
  type Vxlan,
} from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";

/** One end of the tunnel. */
export interface TrialEnd {
  /** Of its underlay, as the MAC address and the ifindex. */
  readonly address: IpAddress;
  readonly mac: MacText;
  readonly index: number;
}

/** Far above the indexes of links that the kernel itself adds to a new namespace. */
const FIRST_INDEX = 0x41474e54;

/** The end that sends the flows. */
export const TRIAL_SENDER: TrialEnd = {
  address: IpAddress.parse("192.0.2.1"),
  mac: "02:00:00:00:00:01",
  index: FIRST_INDEX,
};

/** The other end. */
export const TRIAL_RECEIVER: TrialEnd = {
  address: IpAddress.parse("192.0.2.2"),
  mac: "02:00:00:00:00:02",
  index: FIRST_INDEX + 1,
};

/** Ifindex of the VXLAN device of either end. */
export const TRIAL_VXLAN_INDEX = FIRST_INDEX + 2;

/** UDP port of the tunnel. */
export const TRIAL_PORT = 20_000;

/** Number of flows. If the kernel mistreats every second flow, a trial misses that once in 2⁶⁴. */
export const TRIAL_FLOWS = 64;

/** Makes the underlay, from the sender's namespace. */
export function createTrialUnderlay(receiver: Namespace): Request {
  const endOf = ({ index, mac }: TrialEnd) => ({ index, address: mac });
  const peer = { name: "under1", ...endOf(TRIAL_RECEIVER), namespaceFd: receiver.fd };
  return createLink({ name: "under0", ...endOf(TRIAL_SENDER), kind: { kind: "veth", peer } });
}

/** Sets up one end's underlay. The sender comes second: a veth that goes up without carrier drops packets for a moment. */
export function trialUnderlayRequests(own: TrialEnd, other: TrialEnd): readonly Request[] {
  const { index } = own;
  return [
    setLink(index, { up: true }),
    addAddress({ index, address: own.address, prefixLength: 24 }),
    replaceNeighbour({ index, address: other.address, mac: other.mac, state: "permanent" }),
  ];
}

/** Makes the VXLAN device of one end into `sandbox`, from the namespace of its underlay. */
export function createTrialVxlan(
  own: TrialEnd,
  sandbox: Namespace,
  options: Partial<Vxlan>,
): Request {
  return createLink({
    name: "vxlan0",
    index: TRIAL_VXLAN_INDEX,
    namespaceFd: sandbox.fd,
    kind: {
      kind: "vxlan",
      vni: 4096,
      port: TRIAL_PORT,
      local: own.address,
      learning: false,
      proxy: true,
      udpChecksum: false,
      ...options,
    },
  });
}

/** Sets the device up in its sandbox. It floods nothing, so it carries only the flows. */
export function trialVxlanRequests({ mac, address: destination }: TrialEnd): readonly Request[] {
  const index = TRIAL_VXLAN_INDEX;
  return [
    replaceFdbEntry({ index, table: "self", mac, destination, state: "permanent" }),
    setLink(index, { up: true }),
  ];
}

/** Sends one frame of each flow into the sender's device. */
export function sendTrialFlows(host: Host, sandbox: Namespace): void {
  const sender = host.openFrameSender(sandbox);
  try {
    for (let flow = 1; flow <= TRIAL_FLOWS; flow++) sender.send(TRIAL_VXLAN_INDEX, frameOf(flow));
  } finally {
    sender.close();
  }
}

/** An empty UDP datagram from the port `flow`. Only the kernel's hash of flows reads it, so it needs no checksum. */
function frameOf(flow: number): Uint8Array {
  const macOf = ({ mac }: TrialEnd): number[] => mac.split(":").map((part) => parseInt(part, 16));
  return Uint8Array.of(
    ...[...macOf(TRIAL_RECEIVER), ...macOf(TRIAL_SENDER), 0x08, 0x00],
    ...[0x45, 0, 0, 28, 0, 0, 0, 0, 1, 17, 0, 0, 198, 51, 100, 1, 198, 51, 100, 2],
    ...[0, flow, 0, 9, 0, 8, 0, 0],
  );
}
