import { IpAddress } from "../../base/mod.ts";
import {
  addAddress,
  appendFdbEntry,
  createLink,
  deleteFdbEntry,
  deleteNeighbour,
  type LinkChanges,
  type NewLink,
  replaceFdbEntry,
  replaceNeighbour,
  type Request,
  setBridgePort,
  setLink,
} from "../../lib/netlink/mod.ts";
import { ANY_SOURCE_PORT, type BurstLimit, encryptedVxlan, LINK_GROUP } from "../access/mod.ts";
import { endpointAlias } from "../round/mod.ts";
import type { AttachOperation, DeviceChanges, Operation, PortOptions } from "./operation.ts";

/** An operation that needs only requests on the sandbox's own connection. */
export type SandboxRequestOperation = Extract<
  Operation,
  {
    kind:
      | "make-bridge"
      | "add-bridge-address"
      | "set-link"
      | "set-dscp"
      | "set-port"
      | "replace-bridge-entry"
      | "delete-bridge-entry"
      | "replace-vxlan-entry"
      | "append-vxlan-entry"
      | "delete-vxlan-entry"
      | "replace-neighbour"
      | "delete-neighbour";
  }
>;

/** The requests of an operation; null when it needs more than requests. */
export function sandboxRequests(operation: Operation, alias: string): readonly Request[] | null {
  switch (operation.kind) {
    case "make-bridge":
      return bridgeRequests(operation, alias);
    case "add-bridge-address": {
      const { device: { index }, ip, prefixLength } = operation;
      return [addAddress({ index, address: IpAddress.parse(ip), prefixLength })];
    }
    case "set-link":
      return [setLink(operation.device.index, linkChangesOf(operation.changes))];
    case "set-dscp":
      return [setLink(operation.device.index, { vxlan: { copiesDscp: operation.copiesDscp } })];
    case "set-port":
      return [portRequest(operation.device.index, operation)];
    case "replace-bridge-entry":
    case "delete-bridge-entry":
    case "replace-vxlan-entry":
    case "append-vxlan-entry":
    case "delete-vxlan-entry":
    case "replace-neighbour":
    case "delete-neighbour":
      return [entryRequest(operation)];
    default:
      return null;
  }
}

/**
 * A bridge that forwards only by our static entries. Without a default VLAN each entry exists only once.
 * Without snooping the bridge sends no multicast queries. Without a forward delay no timer causes a second
 * notification for each port 15 seconds after it is up (`br_forward_delay_timer_expired`).
 */
function bridgeRequests(
  { device, mac: address, mtuBytes }: Extract<Operation, { kind: "make-bridge" }>,
  alias: string,
): Request[] {
  const kind = {
    kind: "bridge",
    forwardDelayCentiseconds: 0,
    vlanDefaultPvid: 0,
    multicastSnooping: false,
  } as const;
  const { name, index } = device;
  const link: NewLink = { name, index, address, mtuBytes, group: LINK_GROUP, up: true, kind };
  return [createLink(link), setLink(index, { alias })];
}

/**
 * A VXLAN device, made from the host's namespace or from `agent_far` into the sandbox: its UDP socket stays where it
 * was made, so that is its underlay. (Moving the device there later would block the kernel for 16 ms.)
 */
export function vxlanRequest(
  { device, vni, port, local, mtuBytes, encryptedFrom, copiesDscp }: Extract<
    Operation,
    { kind: "make-vxlan" }
  >,
  sandboxFd: number,
  bursts: BurstLimit,
): Request {
  return createLink({
    name: device.name,
    index: device.index,
    mtuBytes,
    group: LINK_GROUP,
    gsoMaxSegments: encryptedFrom === null ? undefined : bursts.gsoMaxSegments,
    namespaceFd: sandboxFd,
    kind: {
      kind: "vxlan",
      vni,
      port,
      local: IpAddress.parse(local),
      learning: false,
      proxy: true,
      copiesDscp,
      // RFC 7348 section 5: the checksum should be zero. Encrypted packets have a better one.
      udpChecksum: false,
      ...(encryptedFrom === null
        ? { sourcePorts: ANY_SOURCE_PORT }
        : encryptedVxlan(encryptedFrom)),
    },
  });
}

/**
 * The sandbox's half of an attachment. The port stays down, because its workload could send with any address until
 * the port has its table.
 */
export function attachRequests(operation: AttachOperation, workloadFd: number): Request[] {
  const { port, bridge, endpointId, interfaceName, mac, mtuBytes } = operation;
  const peer = { name: interfaceName, namespaceFd: workloadFd, address: mac, mtuBytes };
  return [
    createLink({
      name: port.name,
      index: port.index,
      mtuBytes,
      master: bridge.index,
      group: LINK_GROUP,
      kind: { kind: "veth", peer },
    }),
    setLink(port.index, { alias: endpointAlias(endpointId) }),
    portRequest(port.index, operation),
    replaceFdbEntry({ index: port.index, table: "master", mac, state: "static" }),
  ];
}

/** Changes as netlink takes them. */
export function linkChangesOf({ master, ...changes }: DeviceChanges): LinkChanges {
  return master === undefined ? changes : { ...changes, master: master.index };
}

/**
 * A port that learns nothing, so that no workload can take the address of a different one. Broadcasts
 * are always flooded to it, because ARP needs them.
 */
function portRequest(
  index: number,
  { isolated, floodsMulticast }: PortOptions,
): Request {
  return setBridgePort(index, {
    learning: false,
    unicastFlood: false,
    multicastFlood: floodsMulticast === true,
    broadcastFlood: true,
    neighbourSuppression: false,
    isolated: isolated === true,
  });
}

function entryRequest(
  operation: Exclude<
    SandboxRequestOperation,
    { kind: "make-bridge" | "add-bridge-address" | "set-link" | "set-dscp" | "set-port" }
  >,
): Request {
  const { index } = operation.device;
  switch (operation.kind) {
    case "replace-bridge-entry":
      return replaceFdbEntry({ index, table: "master", mac: operation.mac, state: "static" });
    case "delete-bridge-entry":
      return deleteFdbEntry({ index, table: "master", mac: operation.mac });
    case "replace-vxlan-entry":
    case "append-vxlan-entry": {
      const destination = IpAddress.parse(operation.vtepAddress);
      const set = operation.kind === "append-vxlan-entry" ? appendFdbEntry : replaceFdbEntry;
      return set({
        index,
        table: "self",
        mac: operation.mac,
        destination,
        state: "permanent",
      });
    }
    case "delete-vxlan-entry": {
      const { mac, vtepAddress } = operation;
      const only = vtepAddress === undefined ? {} : { destination: IpAddress.parse(vtepAddress) };
      return deleteFdbEntry({ index, table: "self", mac, ...only });
    }
    case "replace-neighbour": {
      const address = IpAddress.parse(operation.ip);
      return replaceNeighbour({ index, address, mac: operation.mac, state: "permanent" });
    }
    case "delete-neighbour":
      return deleteNeighbour({ index, address: IpAddress.parse(operation.ip) });
  }
}
