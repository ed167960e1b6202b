import { assert, type Id, IpAddress } from "../../../base/mod.ts";
import type { BridgePort, InterfaceAddress, Link, VxlanInfo } from "../../../lib/netlink/mod.ts";
import { LINK } from "../../../lib/netlink/testing/link.ts";
import type { WorkloadTarget } from "../../../model/mod.ts";
import { ANY_SOURCE_PORT, ipv6SwitchOf, LINK_GROUP } from "../../access/mod.ts";
import type { Sender } from "../../filters/mod.ts";
import {
  DETOUR_DEVICES,
  endpointAlias,
  FAR_VXLAN,
  isDetour,
  networkAlias,
} from "../../round/mod.ts";
import { ipv6AddressesOf } from "../ipv6.ts";
import type { BridgeEntry, Sandbox, TargetState, VxlanEntry } from "../model.ts";
import type { Device, DeviceChanges, Operation } from "../operation.ts";
import { ANY_MAC } from "../plan_copies.ts";

/** A minimal kernel to test operations with: one sandbox and the workloads beside it. */
export class SimulatedKernel {
  readonly #networkId: Id;
  #sandbox: MutableSandbox | null = null;
  readonly #workloads = new Map<string, MutableWorkload>();

  constructor(networkId: Id) {
    this.#networkId = networkId;
  }

  get sandbox(): Sandbox | null {
    return this.#sandbox;
  }

  /** For a test that breaks something. */
  get broken(): MutableSandbox {
    assert(this.#sandbox !== null, "there is a sandbox");
    return this.#sandbox;
  }

  /** There is no workload until this is called. */
  workload(path: string): MutableWorkload {
    const found = this.#workloads.get(path);
    if (found !== undefined) return found;
    const made = { namespaceId: 10 + this.#workloads.size, links: new Map(), addresses: [] };
    this.#workloads.set(path, made);
    return made;
  }

  look(target: WorkloadTarget): TargetState {
    const workload = this.#workloads.get(pathOf(target));
    return workload === undefined ? { kind: "absent" } : { kind: "here", workload };
  }

  apply(operations: readonly Operation[]): void {
    for (const operation of operations) this.#apply(operation);
  }

  /** Adds a link to the sandbox that is not ours. */
  addForeign(index: number, name: string): void {
    this.broken.links.set(index, { ...LINK, index, name });
  }

  #apply(operation: Operation): void {
    switch (operation.kind) {
      case "make-sandbox":
        assert(this.#sandbox === null, "the name is free");
        this.#sandbox = {
          links: new Map([[1, loopback(this.#networkId)]]),
          addresses: [],
          hostNamespaceId: 0,
          farNamespaceId: FAR_NAMESPACE_ID,
          farEntries: new Map(),
          detourEntries: new Map(),
          copies: new Map(),
          settings: new Map(),
          senders: new Map(),
          bridgeEntries: new Map(),
          vxlanEntries: new Map(),
          neighbours: new Map(),
          detourNeighbours: new Map(),
        };
        return;
      case "remove-sandbox":
        this.#sandbox = null;
        return;
      case "set-interface": {
        const { links } = this.workload(pathOf(operation.target));
        return change(links, operation.device, operation.changes);
      }
      case "add-address":
        this.workload(pathOf(operation.target)).addresses.push(addressOf(operation));
        return;
      case "add-ipv6":
        for (const one of ipv6AddressesOf(operation)) {
          this.#apply({ ...operation, ...one, kind: "add-address" });
        }
        return;
      case "delete-ipv6": {
        const { addresses } = this.workload(pathOf(operation.target));
        addresses.splice(addresses.findIndex(({ address }) => `${address}` === operation.ip6), 1);
        return;
      }
      default:
        this.#applyInside(this.broken, operation);
    }
  }

  #applyInside(box: MutableSandbox, operation: Operation): void {
    switch (operation.kind) {
      case "set-setting":
        box.settings.set(operation.name, operation.value);
        return;
      case "enable-ipv6":
        box.settings.set(ipv6SwitchOf(present(box, operation.device).name), "0");
        return;
      case "set-sender":
        present(box, operation.device);
        box.senders.set(operation.device.name, operation.sender);
        return;
      case "delete-sender":
        box.senders.delete(operation.port);
        return;
      case "make-bridge": {
        const { device, mac: address, mtuBytes } = operation;
        const link = { ...LINK, ...device, address, mtuBytes };
        this.#addLink(box, {
          ...link,
          alias: networkAlias(this.#networkId),
          up: true,
          info: BRIDGE,
        });
        return;
      }
      case "add-bridge-address":
        box.addresses.push(addressOf(operation));
        return;
      case "make-vxlan": {
        const { device, vni, port, mtuBytes, encryptedFrom, copiesDscp } = operation;
        const sourcePorts = encryptedFrom ?? ANY_SOURCE_PORT;
        const local = IpAddress.parse(operation.local);
        const info = { ...VXLAN, vni, port, local, sourcePorts, copiesDscp };
        const isFar = [FAR_VXLAN, DETOUR_DEVICES.far.name].includes(device.name);
        const linkNamespaceId = isFar ? FAR_NAMESPACE_ID : 0;
        this.#addLink(box, { ...LINK, ...device, mtuBytes, info, linkNamespaceId });
        return;
      }
      case "set-dscp": {
        const link = present(box, operation.device);
        assert(link.info?.kind === "vxlan", "it is a VXLAN device");
        const info = { ...link.info, copiesDscp: operation.copiesDscp };
        box.links.set(link.index, { ...link, info });
        return;
      }
      case "set-link":
        if (operation.changes.master !== undefined) forgetPort(box, operation.device.index);
        return change(box.links, operation.device, operation.changes);
      case "set-port":
        assert(present(box, operation.device).master !== null, "it is a port");
        box.links.set(operation.device.index, {
          ...present(box, operation.device),
          bridgePort: {
            ...PORT,
            learning: false,
            unicastFlood: false,
            multicastFlood: operation.floodsMulticast ?? false,
            isolated: operation.isolated ?? false,
          },
        });
        return;
      case "delete-link":
        return this.#deleteLink(box, operation.device);
      case "attach":
        return this.#attach(box, operation);
      default:
        return applyEntry(box, operation);
    }
  }

  #addLink(box: MutableSandbox, link: Link): void {
    assert(!box.links.has(link.index), "the ifindex is free");
    assert([...box.links.values()].every(({ name }) => name !== link.name), "the name is free");
    box.links.set(link.index, { ...link, group: LINK_GROUP });
  }

  #deleteLink(box: MutableSandbox, device: Device): void {
    const link = present(box, device);
    box.links.delete(device.index);
    box.addresses.splice(0, Infinity, ...box.addresses.filter((one) => one.index !== device.index));
    forgetPort(box, device.index);
    box.copies.delete(device.index);
    if (link.index === DETOUR_DEVICES.near.index) box.detourNeighbours.clear();
    if (isDetour(link)) box.detourEntries.delete(link.index);
    else if (link.name === FAR_VXLAN) box.farEntries.clear();
    else if (link.info?.kind === "vxlan") {
      box.vxlanEntries.clear();
      box.neighbours.clear();
    }
    for (const port of [...box.links.values()].filter(({ master }) => master === device.index)) {
      forgetPort(box, port.index);
      box.links.set(port.index, { ...port, master: null, bridgePort: null });
    }
    for (const { namespaceId, links } of this.#workloads.values()) {
      if (link.linkNamespaceId === namespaceId) links.delete(link.linkIndex ?? 0);
    }
  }

  #attach(box: MutableSandbox, operation: Extract<Operation, { kind: "attach" }>): void {
    const { endpointId, interfaceName, mac, mtuBytes, port, bridge } = operation;
    const workload = this.#workloads.get(pathOf(operation.target));
    assert(workload !== undefined, "the workload is there");
    assert(box.links.get(bridge.index)?.info?.kind === "bridge", "the bridge is there");
    const alias = endpointAlias(endpointId);
    const inside = Math.max(1, ...workload.links.keys()) + 1;
    this.#addLink(box, {
      ...{ ...LINK, ...port, alias, mtuBytes, master: bridge.index, up: true, info: VETH },
      ...{ linkIndex: inside, linkNamespaceId: workload.namespaceId },
    });
    const { floodsMulticast, multicastRate } = operation;
    this.#apply({ kind: "set-port", device: port, ...(floodsMulticast && { floodsMulticast }) });
    const link = { ...LINK, index: inside, name: interfaceName, address: mac, mtuBytes, alias };
    workload.links.set(inside, { ...link, up: true, info: VETH });
    this.#apply({ ...operation, kind: "add-address", device: { index: inside, name: "" } });
    this.#apply({ kind: "replace-bridge-entry", mac, device: port });
    const { ip6 } = operation;
    if (ip6) {
      this.#apply({ ...operation, kind: "add-ipv6", ip6, device: { index: inside, name: "" } });
    }
    box.senders.set(port.name, {
      mac,
      ip: operation.ip,
      ...(ip6 && { ip6 }),
      ...(multicastRate && { multicastRate }),
    });
  }
}

/** A sandbox that can change. */
export interface MutableSandbox extends Sandbox {
  readonly senders: Map<string, Sender | null>;
  readonly links: Map<number, Link>;
  readonly addresses: InterfaceAddress[];
  readonly settings: Map<string, string>;
  readonly bridgeEntries: Map<string, BridgeEntry>;
  readonly vxlanEntries: Map<string, VxlanEntry>;
  readonly farEntries: Map<string, VxlanEntry>;
  readonly detourEntries: Map<number, Map<string, VxlanEntry>>;
  readonly copies: Map<number, Set<string>>;
  readonly neighbours: Map<string, string>;
  readonly detourNeighbours: Map<string, string>;
}

/** A workload that can change. */
export interface MutableWorkload {
  readonly namespaceId: number;
  readonly links: Map<number, Link>;
  readonly addresses: InterfaceAddress[];
}

/** Settings that a new port of a bridge has by default. */
export const PORT: BridgePort = {
  learning: true,
  unicastFlood: true,
  multicastFlood: true,
  broadcastFlood: true,
  neighbourSuppression: false,
  isolated: false,
};

const FAR_NAMESPACE_ID = 1;

const VETH = { kind: "veth" } as const;

const BRIDGE = {
  kind: "bridge",
  ageingCentiseconds: 30_000,
  stp: false,
  vlanFiltering: false,
  multicastSnooping: false,
  vlanDefaultPvid: 0,
} as const;

const VXLAN: VxlanInfo = {
  kind: "vxlan",
  vni: 0,
  local: null,
  remote: null,
  underlayIndex: null,
  port: 0,
  sourcePorts: { low: 0, high: 0 },
  ttl: 0,
  learning: false,
  ageingSeconds: 300,
  proxy: true,
  udpChecksum: false,
  udpZeroChecksum6Transmit: false,
  udpZeroChecksum6Receive: false,
  copiesDscp: false,
};

function addressOf(
  { device, ip, prefixLength }: Extract<Operation, { kind: "add-address" | "add-bridge-address" }>,
): InterfaceAddress {
  return {
    index: device.index,
    address: IpAddress.parse(ip),
    prefixLength,
    peer: null,
    scope: 0,
    permanent: true,
    temporary: false,
    tentative: false,
    duplicate: false,
  };
}

function loopback(networkId: Id): Link {
  return { ...LINK, index: 1, name: "lo", loopback: true, alias: networkAlias(networkId) };
}

function pathOf(target: WorkloadTarget): string {
  if (target.kind === "host") return "host";
  return target.kind === "pid" ? String(target.pid) : target.path ?? "";
}

function present(box: MutableSandbox, device: Device): Link {
  const link = box.links.get(device.index);
  assert(link?.name === device.name, `there is a link ${device.name} at ${device.index}`);
  return link;
}

function forgetPort(box: MutableSandbox, index: number): void {
  for (const [mac, entry] of box.bridgeEntries) {
    if (entry.port === index) box.bridgeEntries.delete(mac);
  }
}

function change(links: Map<number, Link>, device: Device, changes: DeviceChanges): void {
  const link = links.get(device.index);
  assert(link !== undefined, `there is a link ${device.name}`);
  const { master, ...others } = changes;
  const joined = master === undefined ? {} : { master: master.index, bridgePort: PORT };
  links.set(device.index, { ...link, ...others, ...joined });
}

function entriesOf(box: MutableSandbox, { name, index }: Device): Map<string, VxlanEntry> {
  if (isDetour({ index })) return box.detourEntries.getOrInsert(index, new Map());
  return name === FAR_VXLAN ? box.farEntries : box.vxlanEntries;
}

function neighboursOf(box: MutableSandbox, device: Device): Map<string, string> {
  return isDetour(device) ? box.detourNeighbours : box.neighbours;
}

function applyEntry(box: MutableSandbox, operation: Operation): void {
  switch (operation.kind) {
    case "replace-bridge-entry":
      assert(present(box, operation.device).master !== null, "it is a port");
      box.bridgeEntries.set(operation.mac, { port: operation.device.index, state: "static" });
      return;
    case "delete-bridge-entry":
      box.bridgeEntries.delete(operation.mac);
      return;
    case "replace-vxlan-entry":
      present(box, operation.device);
      entriesOf(box, operation.device).set(operation.mac, {
        vtepAddress: operation.vtepAddress,
        state: "permanent",
      });
      return;
    case "append-vxlan-entry": {
      const { index } = present(box, operation.device);
      box.copies.set(index, new Set(box.copies.get(index)).add(operation.vtepAddress));
      return;
    }
    case "delete-vxlan-entry":
      if (operation.vtepAddress !== undefined) {
        box.copies.get(operation.device.index)?.delete(operation.vtepAddress);
      } else if (operation.mac === ANY_MAC) box.copies.delete(operation.device.index);
      entriesOf(box, operation.device).delete(operation.mac);
      return;
    case "replace-neighbour":
      present(box, operation.device);
      neighboursOf(box, operation.device).set(operation.ip, operation.mac);
      return;
    case "delete-neighbour":
      neighboursOf(box, operation.device).delete(operation.ip);
      return;
    default:
      assert(false, `${operation.kind} is known`);
  }
}
