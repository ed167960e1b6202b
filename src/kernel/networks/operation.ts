import { type Id, type MacText, unreachable } from "../../base/mod.ts";
import type { SourcePorts } from "../../lib/netlink/mod.ts";
import type { WorkloadTarget } from "../../model/mod.ts";
import { formatSender, PORT_TABLES, type Sender } from "../filters/mod.ts";
import type { DesiredRoute, NameServerAddress } from "../round/mod.ts";
import { formatRouteChanges, type RouteChanges } from "./endpoint_routes.ts";
import { formatDscpChange, ipv6SwitchOf } from "../access/mod.ts";

/** A link of a sandbox. The index may be one that an earlier operation of the plan chooses. */
export interface Device {
  readonly index: number;
  readonly name: string;
}

/** Changes of a link; a property that is left out stays as it is. */
export interface DeviceChanges {
  readonly alias?: string;
  readonly group?: number;
  readonly mtuBytes?: number;
  readonly address?: MacText;
  /** The bridge. */
  readonly master?: Device;
  readonly up?: true;
}

/** One change of the kernel's state within one sandbox, or in the workload of an endpoint. */
export type Operation =
  | { readonly kind: "make-sandbox" }
  /** Deletes our links in it, then its name. */
  | { readonly kind: "remove-sandbox" }
  | { readonly kind: "set-setting"; readonly name: string; readonly value: string }
  /** Switches IPv6 on for a link of the sandbox, which gets no address. */
  | { readonly kind: "enable-ipv6"; readonly device: Device }
  /** Has a port let through this sender and nothing else. */
  | { readonly kind: "set-sender"; readonly device: Device; readonly sender: Sender }
  /** Deletes the table of a port that is gone. */
  | { readonly kind: "delete-sender"; readonly port: string }
  | {
    readonly kind: "make-bridge";
    readonly device: Device;
    readonly mac: MacText;
    readonly mtuBytes: number;
  }
  | {
    readonly kind: "add-bridge-address";
    readonly device: Device;
    readonly ip: string;
    readonly prefixLength: number;
  }
  | {
    readonly kind: "make-vxlan";
    readonly device: Device;
    readonly vni: number;
    readonly port: number;
    readonly local: string;
    readonly mtuBytes: number;
    /** The range with which it sends only from `port`, so that IPsec policies can match its packets. Null: it is plain. */
    readonly encryptedFrom: SourcePorts | null;
    readonly copiesDscp: boolean;
  }
  /** Changes a VXLAN device in place, so it keeps its socket and its entries. */
  | { readonly kind: "set-dscp"; readonly device: Device; readonly copiesDscp: boolean }
  | { readonly kind: "set-link"; readonly device: Device; readonly changes: DeviceChanges }
  /** Sets learning and flooding at a port of our bridge. */
  | {
    readonly kind: "set-port";
    readonly device: Device;
    /** No frame passes between two such ports. */
    readonly isolated?: true;
    /** The port gets frames for groups. */
    readonly floodsMulticast?: true;
  }
  | { readonly kind: "delete-link"; readonly device: Device }
  | { readonly kind: "replace-bridge-entry"; readonly mac: MacText; readonly device: Device }
  | { readonly kind: "delete-bridge-entry"; readonly mac: MacText; readonly device: Device }
  | {
    readonly kind: "replace-vxlan-entry" | "append-vxlan-entry";
    readonly mac: MacText;
    readonly vtepAddress: string;
    readonly device: Device;
  }
  | {
    readonly kind: "delete-vxlan-entry";
    readonly mac: MacText;
    /** Absent: all that the entry has. */
    readonly vtepAddress?: string;
    readonly device: Device;
  }
  | {
    readonly kind: "replace-neighbour";
    readonly ip: string;
    readonly mac: MacText;
    readonly device: Device;
  }
  | { readonly kind: "delete-neighbour"; readonly ip: string; readonly device: Device }
  | AttachOperation
  /** The workload's end of a veth. */
  | {
    readonly kind: "set-interface";
    /** The port whose drops so far are no fault of the workload, because they came from what this corrects. */
    readonly excusedPort?: string;
    readonly target: WorkloadTarget;
    readonly device: Device;
    readonly changes: DeviceChanges;
  }
  | {
    readonly kind: "add-address";
    readonly target: WorkloadTarget;
    readonly device: Device;
    readonly ip: string;
    readonly prefixLength: number;
  }
  /** Switches IPv6 on for the workload's end of a veth, and gives it its addresses. */
  | {
    readonly kind: "add-ipv6";
    /** The port whose drop count restarts, if the interface has a wrong link-local address. */
    readonly excusedPort?: string;
    readonly target: WorkloadTarget;
    readonly device: Device;
    readonly ip6: string;
    readonly mac: MacText;
  }
  /** For a workload that has declined IPv6. Docker switches it on when it moves an interface. */
  | {
    readonly kind: "disable-ipv6";
    readonly target: WorkloadTarget;
    readonly device: Device;
  }
  /** Takes the address of a prefix that the network no longer has from the workload's end of a veth. */
  | {
    readonly kind: "delete-ipv6";
    readonly target: WorkloadTarget;
    readonly device: Device;
    readonly ip6: string;
  }
  | {
    readonly kind: "set-routes";
    readonly target: WorkloadTarget;
    readonly device: Device;
    readonly changes: RouteChanges;
  };

/** How the bridge treats a port, where that is not the same for all. */
export type PortOptions = Omit<Extract<Operation, { kind: "set-port" }>, "kind" | "device">;

/** Makes a veth from the bridge into a workload: all of it, or nothing. */
export interface AttachOperation {
  readonly kind: "attach";
  readonly endpointId: Id;
  readonly port: Device;
  readonly bridge: Device;
  readonly target: WorkloadTarget;
  readonly interfaceName: string;
  readonly ip: string;
  readonly prefixLength: number;
  /** Absent: the network has only IPv4. */
  readonly ip6?: string;
  readonly mac: MacText;
  readonly mtuBytes: number;
  /** The workload knows its MAC address from the beginning, so that no forged ARP reply can change it. */
  readonly nameServer: Pick<NameServerAddress, "ip" | "mac">;
  /** The prefixes behind the endpoint. Absent: none. */
  readonly prefixes?: readonly string[];
  /** As in {@linkcode Sender}. */
  readonly multicastRate?: number;
  /** As in `set-port`. */
  readonly floodsMulticast?: true;
  /** Absent: none. */
  readonly routes?: readonly DesiredRoute[];
  /** Then `lo` goes up, too. Some runtimes leave that to the network's plugin, as Nomad does. */
  readonly isContainer?: true;
}

/** Whether the interface is made in the host's namespace, for a runtime that has not said where it goes. */
export function isUnclaimed(target: WorkloadTarget): boolean {
  return target.kind === "handover" && target.path === null;
}

/** A path, or `pid 4711`. */
export function formatTarget(target: WorkloadTarget): string {
  if (target.kind === "host") return "the host";
  return target.kind === "pid" ? `pid ${target.pid}` : target.path ?? "a runtime";
}

/** One line, as a command of iproute2 where there is one. */
export function formatOperation(operation: Operation): string {
  switch (operation.kind) {
    case "make-sandbox":
      return "netns add";
    case "remove-sandbox":
      return "netns delete";
    case "set-setting":
      return `sysctl ${operation.name}=${operation.value}`;
    case "enable-ipv6":
      return `sysctl ${ipv6SwitchOf(operation.device.name)}=0`;
    case "set-sender": {
      const { device, sender } = operation;
      return `nft replace table ${PORT_TABLES} ${device.name} accept ${formatSender(sender)}`;
    }
    case "delete-sender":
      return `nft delete table ${PORT_TABLES} ${operation.port}`;
    case "make-bridge":
      return `link add ${operation.device.name} type bridge address ${operation.mac} mtu ${operation.mtuBytes}`;
    case "add-bridge-address":
      return `address add ${operation.ip}/${operation.prefixLength} dev ${operation.device.name}`;
    case "make-vxlan": {
      const { device, vni, local, port, mtuBytes, encryptedFrom: range } = operation;
      const sourcePort = range === null ? "" : ` srcport ${range.low} ${range.high}`;
      return `link add ${device.name} type vxlan id ${vni} local ${local} dstport ${port}${sourcePort} ` +
        `${operation.copiesDscp ? "tos inherit " : ""}mtu ${mtuBytes}`;
    }
    case "set-dscp":
      return formatDscpChange(operation.device.name, operation);
    case "set-link":
      return `link set ${operation.device.name} ${formatChanges(operation.changes)}`;
    case "set-port":
      return `bridge link set ${operation.device.name} learning off flood off mcast_flood ${
        operation.floodsMulticast ? "on" : "off"
      }${operation.isolated ? " isolated on" : ""}`;
    case "delete-link":
      return `link delete ${operation.device.name}`;
    case "replace-bridge-entry":
      return `fdb replace ${operation.mac} dev ${operation.device.name} master static`;
    case "delete-bridge-entry":
      return `fdb delete ${operation.mac} dev ${operation.device.name} master`;
    case "replace-vxlan-entry":
      return `fdb replace ${operation.mac} dev ${operation.device.name} self dst ${operation.vtepAddress}`;
    case "append-vxlan-entry":
      return `fdb append ${operation.mac} dev ${operation.device.name} self dst ${operation.vtepAddress}`;
    case "delete-vxlan-entry": {
      const { mac, device, vtepAddress } = operation;
      return `fdb delete ${mac} dev ${device.name} self${vtepAddress ? ` dst ${vtepAddress}` : ""}`;
    }
    case "replace-neighbour":
      return `neigh replace ${operation.ip} lladdr ${operation.mac} dev ${operation.device.name}`;
    case "delete-neighbour":
      return `neigh delete ${operation.ip} dev ${operation.device.name}`;
    case "attach":
      return formatAttach(operation);
    case "set-interface":
      return `link set ${operation.device.name} ${formatChanges(operation.changes)} in ${
        formatTarget(operation.target)
      }`;
    case "add-address":
      return `address add ${operation.ip}/${operation.prefixLength} dev ${operation.device.name} in ${
        formatTarget(operation.target)
      }`;
    case "add-ipv6":
      return `address add ${operation.ip6}/64 dev ${operation.device.name} nodad in ${
        formatTarget(operation.target)
      }`;
    case "disable-ipv6":
      return `switch IPv6 off for ${operation.device.name} in ${formatTarget(operation.target)}`;
    case "delete-ipv6":
      return `address delete ${operation.ip6}/64 dev ${operation.device.name} in ${
        formatTarget(operation.target)
      }`;
    case "set-routes":
      return `${formatRouteChanges(operation.changes)} dev ${operation.device.name} in ${
        formatTarget(operation.target)
      }`;
    default:
      return unreachable(operation);
  }
}

function formatAttach(operation: AttachOperation): string {
  const { port, target, interfaceName, ip, prefixLength, ip6, mac, mtuBytes } = operation;
  return `attach ${port.name} to ${formatTarget(target)} as ${interfaceName} ` +
    `${ip}/${prefixLength}${ip6 ? ` ${ip6}/64` : ""} address ${mac} mtu ${mtuBytes}`;
}

function formatChanges(changes: DeviceChanges): string {
  const words: string[] = [];
  if (changes.alias !== undefined) words.push(`alias "${changes.alias}"`);
  if (changes.group !== undefined) words.push(`group ${changes.group}`);
  if (changes.address !== undefined) words.push(`address ${changes.address}`);
  if (changes.mtuBytes !== undefined) words.push(`mtu ${changes.mtuBytes}`);
  if (changes.master !== undefined) words.push(`master ${changes.master.name}`);
  if (changes.up !== undefined) words.push("up");
  return words.join(" ");
}
