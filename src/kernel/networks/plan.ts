import { Cidr, IpAddress, isSameJson } from "../../base/mod.ts";
import type { Link, SourcePorts, VxlanInfo } from "../../lib/netlink/mod.ts";
import { isBefore, nameServerIn } from "../../protocol/mod.ts";
import {
  followsNamespace,
  ipv6SwitchOf,
  isOnlyFromOwnPort,
  LINK_GROUP,
  LOCAL_PORT_RANGE,
  needsDscpChange,
  onlyFrom,
  sourcePortSettings,
} from "../access/mod.ts";
import { type GuardSupport, isSameSender, senderOf, supportedSender } from "../filters/mod.ts";
import {
  BRIDGE,
  type DesiredEndpoint,
  type DesiredNetwork,
  DETOUR_DEVICES,
  endpointOfAlias,
  FAR_VXLAN,
  FAR_VXLAN_INDEX,
  maybePortName,
  networkAlias,
  portName,
  VXLAN,
  VXLAN_INDEX,
} from "../round/mod.ts";
import {
  type CheckedEntries,
  EMPTY_SANDBOX,
  freeIndex,
  hasAddress,
  isOurs,
  linkNamed,
  networkOf,
  type Sandbox,
  withoutLink,
} from "./model.ts";
import type { Device, DeviceChanges, Operation, PortOptions } from "./operation.ts";
import { planCopies } from "./plan_copies.ts";
import { type EndpointsByPort, planEntries } from "./plan_entries.ts";

/**
 * What to do in a sandbox, in the order of the fields. Each step has to be acknowledged before the
 * next begins: no entry may lead to a device that is not as it should be.
 */
export interface SandboxPlan {
  /** Why the network cannot be had on this host; then nothing is done. */
  readonly refusal: string | null;
  /** The bridge that there will be; null when there will be none. */
  readonly bridge: Device | null;
  readonly removals: readonly Operation[];
  readonly devices: readonly Operation[];
  readonly entries: readonly Operation[];
}

/**
 * Settings of a sandbox. A new namespace inherits IPv4 forwarding from the host's, which would connect
 * networks with each other. IPv6 would give the bridge an address. At the address that it has, workloads get
 * answers of the name server and nothing else, not even to pings. With `br_netfilter`, each frame would pass
 * hooks that have no rules here, which takes a tenth of a small packet's time.
 */
export const SETTINGS: readonly (readonly [string, string])[] = [
  ["net/ipv4/ip_forward", "0"],
  ["net/ipv4/icmp_echo_ignore_all", "1"],
  [ipv6SwitchOf("all"), "1"],
  ["net/bridge/bridge-nf-call-iptables", "0"],
];

/** Names of the settings that a plan has to know. */
export const SETTING_NAMES: readonly string[] = [
  ...SETTINGS.map(([name]) => name),
  ipv6SwitchOf(VXLAN),
  ipv6SwitchOf(DETOUR_DEVICES.near.name),
  LOCAL_PORT_RANGE,
];

/** What a plan has to know of the kernel. */
type Support = Pick<GuardSupport, "lacks" | "rangeEnd">;

/**
 * Compares a network's sandbox with what it should be. Pure.
 *
 * @param network null when this host should not have it, or no longer
 * @param endpoints those of this network on this host
 * @param found null when there is no namespace of its name
 * @param support guards that the kernel can have
 * @param checked null: all entries are compared
 */
export function planSandbox(
  network: DesiredNetwork | null,
  endpoints: readonly DesiredEndpoint[],
  found: Sandbox | null,
  support: Support = FULL_SUPPORT,
  checked: CheckedEntries | null = null,
): SandboxPlan {
  const owner = found === null ? null : networkOf(found);
  if (found !== null && (owner === null || isElsewhere(found))) {
    return network === null ? NOTHING : refuse(
      "a namespace with the same name exists but does not belong to the agent. Rename or " +
        "delete it",
    );
  }
  if (network === null) {
    return found === null ? NOTHING : { ...NOTHING, removals: planEnd(found) };
  }
  const planner = new Planner(network, support);
  // A different owner is a network of the same name that was deleted while this agent did not run.
  if (found === null || owner !== network.id) planner.replaceSandbox(found);
  else planner.keepSandbox(found);
  return planner.plan(endpoints, checked);
}

const FULL_SUPPORT: Support = { lacks: () => false, rangeEnd: "excluded" };

/** An encrypted network's entries for peers are removed before its device. */
function planEnd(found: Sandbox): readonly Operation[] {
  const vxlan = linkNamed(found.links, VXLAN);
  const entries = vxlan === null || encryptedPort(found) === null ? [] : [
    ...planCopies([], found.copies.get(vxlan.index), vxlan).removals,
    ...[...found.vxlanEntries.keys()]
      .map((mac): Operation => ({ kind: "delete-vxlan-entry", mac, device: deviceOf(vxlan) })),
  ];
  return [...entries, { kind: "remove-sandbox" }];
}

/** UDP port of the VXLAN device of an encrypted network, which also sends from it; null for all others. */
export function encryptedPort({ links }: Sandbox): number | null {
  const info = linkNamed(links, VXLAN)?.info;
  if (info?.kind !== "vxlan") return null;
  // A device of an earlier release may have the range that is wrong for this kernel.
  const isEncrypted = isOnlyFromOwnPort(info, "excluded") || isOnlyFromOwnPort(info, "included");
  return isEncrypted ? info.port : null;
}

const NOTHING: SandboxPlan = {
  refusal: null,
  bridge: null,
  removals: [],
  devices: [],
  entries: [],
};

function refuse(refusal: string): SandboxPlan {
  return { ...NOTHING, refusal };
}

/** Whether it belongs to the agent of a different host: the underlay of its VXLAN device is not ours. */
export function isElsewhere(sandbox: Sandbox): boolean {
  const vxlan = linkNamed(sandbox.links, VXLAN);
  return vxlan?.info?.kind === "vxlan" && vxlan.linkNamespaceId !== sandbox.hostNamespaceId;
}

type WantedVxlan = Omit<
  Extract<Operation, { kind: "make-vxlan" }>,
  "kind" | "mtuBytes" | "copiesDscp"
>;

/** Collects operations, and tracks the sandbox as they will leave it. */
class Planner {
  readonly #network: DesiredNetwork;
  readonly #alias: string;
  readonly #support: Support;
  readonly #removals: Operation[] = [];
  readonly #devices: Operation[] = [];
  #sandbox = EMPTY_SANDBOX;

  constructor(network: DesiredNetwork, support: Support) {
    this.#support = support;
    this.#network = network;
    this.#alias = networkAlias(network.id);
  }

  replaceSandbox(found: Sandbox | null): void {
    if (found !== null) this.#removals.push({ kind: "remove-sandbox" });
    this.#devices.push({ kind: "make-sandbox" });
  }

  keepSandbox(found: Sandbox): void {
    this.#sandbox = found;
    const loopback = linkNamed(found.links, "lo");
    if (loopback !== null && loopback.alias !== this.#alias) {
      this.#setLink(loopback, { alias: this.#alias });
    }
    const { rules, connectionLog } = this.#network;
    for (const [name, value] of SETTINGS) {
      // The family of the tables that track connections decides about these.
      if ((rules ?? connectionLog) !== undefined && name.startsWith("net/bridge/")) continue;
      const now = found.settings.get(name);
      if (now !== undefined && now !== value) {
        this.#devices.push({ kind: "set-setting", name, value });
      }
    }
  }

  plan(endpoints: readonly DesiredEndpoint[], checked: CheckedEntries | null): SandboxPlan {
    const byPort = new Map(endpoints.map((endpoint) => [portName(endpoint.id), endpoint]));
    this.#removeStalePorts(byPort);
    for (
      const name of [BRIDGE, VXLAN, FAR_VXLAN, DETOUR_DEVICES.near.name, DETOUR_DEVICES.far.name]
    ) {
      const link = linkNamed(this.#sandbox.links, name);
      if (link !== null && !isOurs(link, this.#alias)) {
        return refuse(
          `its namespace has a link ${name} that does not belong to the agent. Rename or delete it`,
        );
      }
    }
    const { switchover } = this.#network;
    // Between this setting and the move of the entries, frames to other sites have the wrong source port.
    const atMove: Operation[] = [];
    (switchover?.step === "test" ? atMove : this.#devices).push(...this.#planSourcePort());
    const bridge = this.#planBridge();
    this.#planAddedSubnets(bridge);
    const vxlan = this.#planNear(bridge);
    this.#planIpv6(vxlan);
    const far = this.#planFar(bridge);
    this.#planDetour(bridge);
    if (switchover) this.#planIpv6(DETOUR_DEVICES.near);
    this.#planSenders(byPort);
    const keepsDevices = [...this.#removals, ...this.#devices].every(isOfPort);
    const known = keepsDevices && isSameJson(switchover, checked?.network.switchover)
      ? checked
      : null;
    const entries = planEntries(this.#network, byPort, this.#sandbox, vxlan, far, known);
    return {
      refusal: null,
      bridge: deviceOf(bridge),
      removals: [...this.#removals, ...entries.removals],
      devices: this.#devices,
      entries: atMove.concat(entries.additions),
    };
  }

  #removeStalePorts(byPort: EndpointsByPort): void {
    for (const link of [...this.#sandbox.links.values()]) {
      if (byPort.has(link.name)) continue;
      const ours = endpointOfAlias(link.alias) !== null ||
        (link.group === LINK_GROUP && maybePortName(link.name));
      if (ours) this.#delete(link);
    }
  }

  /** Only of ports that exist. A new port gets its table when it is made. */
  #planSenders(byPort: EndpointsByPort): void {
    if (this.#support.lacks("senders")) return;
    const { links, senders } = this.#sandbox;
    for (const [name, endpoint] of byPort) {
      const found = senders.get(name);
      const sender = supportedSender(senderOf(endpoint), this.#support);
      const port = found && isSameSender(found, sender) ? null : linkNamed(links, name);
      if (port !== null) this.#devices.push({ kind: "set-sender", device: deviceOf(port), sender });
    }
    for (const port of senders.keys()) {
      if (!byPort.has(port) && maybePortName(port)) {
        this.#devices.push({ kind: "delete-sender", port });
      }
    }
  }

  /** Both devices of an encrypted network have one port. A plain device beside the far one must not get that port. */
  #planSourcePort(): readonly Operation[] {
    const { encryption, far, switchover } = this.#network;
    const isPlain = encryption === null || isBefore(switchover?.step, "test");
    const port = isPlain ? far?.port : this.#network.port;
    if (port === undefined) return [];
    const settings: Operation[] = [];
    for (const [name, value] of sourcePortSettings(port, this.#support.rangeEnd)) {
      const near = linkNamed(this.#sandbox.links, VXLAN);
      const isAffected = near?.info?.kind === "vxlan" && followsNamespace(near.info.sourcePorts);
      if (isAffected && (isPlain || switchover?.step === "test")) this.#delete(near);
      if (this.#sandbox.settings.get(name) === value) continue;
      settings.push({ kind: "set-setting", name, value });
    }
    return settings;
  }

  #planBridge(): Device {
    const { mtuBytes, nameServer: { ip, prefixLength, mac } } = this.#network;
    const found = linkNamed(this.#sandbox.links, BRIDGE);
    if (found !== null && isRightBridge(found)) {
      const changes = this.#changes(found, mtuBytes);
      this.#setLink(found, found.address === mac ? changes : { ...changes, address: mac });
      if (!hasAddress(this.#sandbox.addresses, found, { ip, prefixLength })) {
        this.#devices.push({
          kind: "add-bridge-address",
          device: deviceOf(found),
          ip,
          prefixLength,
        });
      }
      return found;
    }
    if (found !== null) this.#delete(found);
    const device = { index: freeIndex(this.#sandbox.links), name: BRIDGE };
    this.#devices.push(
      { kind: "make-bridge", device, mac, mtuBytes },
      { kind: "add-bridge-address", device, ip, prefixLength },
    );
    return device;
  }

  /** The bridge has the first address of each subnet, so the name server has a route to all its clients. */
  #planAddedSubnets(bridge: Device): void {
    for (const subnet of (this.#network.addedSubnets ?? []).map((one) => Cidr.parse(one))) {
      const address = { ip: `${nameServerIn(subnet)}`, prefixLength: subnet.prefixLength };
      if (hasAddress(this.#sandbox.addresses, bridge, address)) continue;
      this.#devices.push({ kind: "add-bridge-address", device: deviceOf(bridge), ...address });
    }
  }

  #planNear(bridge: Device): Device {
    const { vni, port, vtepAddress: local, encryption, switchover } = this.#network;
    const device = { index: VXLAN_INDEX, name: VXLAN };
    if (switchover && isBefore(switchover.step, "close")) {
      return this.#planVxlan(bridge, {
        device,
        vni,
        port: switchover.plainPort,
        local,
        encryptedFrom: null,
      });
    }
    const encryptedFrom = encryption === null ? null : onlyFrom(port, this.#support.rangeEnd);
    return this.#planVxlan(bridge, { device, vni, port, local, encryptedFrom });
  }

  /** The kernel takes IPv6 neighbours only for a device with IPv6. A new device has none, and the switch of all links sets its own. */
  #planIpv6(vxlan: Device): void {
    if (this.#network.subnet6 === undefined) return;
    const isOn = this.#sandbox.settings.get(ipv6SwitchOf(vxlan.name)) === "0" &&
      !this.#devices.some(({ kind }) => kind === "make-vxlan" || kind === "set-setting");
    if (!isOn) this.#devices.push({ kind: "enable-ipv6", device: deviceOf(vxlan) });
  }

  /** It comes after the first device, whose port is isolated by then. */
  #planFar(bridge: Device): Device | null {
    const { vni, far } = this.#network;
    const found = linkNamed(this.#sandbox.links, FAR_VXLAN);
    // After `agent_far` was made anew, a process can keep the old one, and so this device.
    const isStranded = found?.linkNamespaceId !== this.#sandbox.farNamespaceId;
    if (found !== null && (far === undefined || isStranded)) this.#delete(found);
    if (far === undefined) return null;
    const device = { index: FAR_VXLAN_INDEX, name: FAR_VXLAN };
    const { port, vtepAddress: local } = far;
    const encryptedFrom = onlyFrom(port, this.#support.rangeEnd);
    return this.#planVxlan(bridge, { device, vni, port, local, encryptedFrom });
  }

  /** It comes after the network's own devices, whose ports are isolated by then. */
  #planDetour(bridge: Device): void {
    const { switchover, port, vtepAddress, far } = this.#network;
    for (
      const [device, local] of [[DETOUR_DEVICES.near, vtepAddress], [
        DETOUR_DEVICES.far,
        far?.vtepAddress,
      ]] as const
    ) {
      const found = linkNamed(this.#sandbox.links, device.name);
      const isWanted = switchover !== undefined && local !== undefined;
      const isStranded = device === DETOUR_DEVICES.far &&
        found?.linkNamespaceId !== this.#sandbox.farNamespaceId;
      if (found !== null && (!isWanted || isStranded)) this.#delete(found);
      if (!isWanted) continue;
      const encryptedFrom = onlyFrom(port, this.#support.rangeEnd);
      this.#planVxlan(bridge, { device, vni: switchover.vni, port, local, encryptedFrom });
    }
  }

  /** The device goes up last, so that no packet comes in earlier. */
  #planVxlan(bridge: Device, wanted: WantedVxlan): Device {
    const { mtuBytes, copiesDscp = false } = this.#network;
    const { device } = wanted;
    const found = linkNamed(this.#sandbox.links, device.name);
    if (found !== null && isRightVxlan(found, wanted)) {
      const { up, ...changes } = this.#changes(found, mtuBytes);
      this.#setLink(
        found,
        found.master === bridge.index ? changes : { ...changes, master: bridge },
      );
      if (found.master !== bridge.index || !isRightPort(found, this.#vxlanPort)) {
        this.#setPort(found);
      }
      if (needsDscpChange(found, this.#network)) {
        this.#devices.push({ kind: "set-dscp", device: deviceOf(found), copiesDscp });
      }
      if (up === true) this.#setLink(found, { up });
      return found;
    }
    if (found !== null) this.#delete(found);
    this.#devices.push({ kind: "make-vxlan", ...wanted, mtuBytes, copiesDscp });
    this.#setLink(device, { alias: this.#alias, master: bridge });
    this.#setPort(device);
    this.#setLink(device, { up: true });
    return device;
  }

  #changes(link: Link, mtuBytes: number): DeviceChanges {
    return linkChanges(link, { alias: this.#alias, mtuBytes });
  }

  #setLink(link: Device, changes: DeviceChanges): void {
    if (Object.keys(changes).length === 0) return;
    this.#devices.push({ kind: "set-link", device: deviceOf(link), changes });
  }

  /** Without isolation, a peer could have this host pass a frame from a different site on in the clear. */
  get #vxlanPort(): PortOptions {
    return {
      ...floodingOf(this.#network),
      ...((this.#network.far ?? this.#network.switchover) && { isolated: true }),
    };
  }

  #setPort(link: Device): void {
    this.#devices.push({ kind: "set-port", device: deviceOf(link), ...this.#vxlanPort });
  }

  #delete(link: Link): void {
    this.#removals.push({ kind: "delete-link", device: deviceOf(link) });
    this.#sandbox = withoutLink(this.#sandbox, link.index);
  }
}

/** Whether an operation concerns only the port of one workload. */
function isOfPort(operation: Operation): boolean {
  return operation.kind === "set-sender" || operation.kind === "delete-sender" ||
    (operation.kind === "delete-link" && maybePortName(operation.device.name));
}

/** Name and index of a link. */
export function deviceOf({ index, name }: Device): Device {
  return { index, name };
}

/** The changes that a link of ours needs to have our marks and this MTU, and to be up. */
export function linkChanges(
  link: Link,
  { alias, mtuBytes }: { readonly alias: string; readonly mtuBytes: number },
): DeviceChanges {
  return {
    ...(link.alias === alias ? {} : { alias }),
    ...(link.group === LINK_GROUP ? {} : { group: LINK_GROUP }),
    ...(link.mtuBytes === mtuBytes ? {} : { mtuBytes }),
    ...(link.up ? {} : { up: true }),
  };
}

/** Whether the ports of a network get frames for groups. IPv6 sends its neighbour solicitations to groups. */
export function floodingOf(
  { multicast, subnet6, ip6 }:
    & Pick<DesiredNetwork, "multicast" | "subnet6">
    & Pick<DesiredEndpoint, "ip6">,
): PortOptions {
  return (multicast ?? subnet6 ?? ip6) === undefined ? {} : { floodsMulticast: true };
}

/** Whether a bridge's port is as {@linkcode Operation} `set-port` makes it. */
export function isRightPort(
  { bridgePort }: Link,
  { isolated, floodsMulticast }: PortOptions,
): boolean {
  return bridgePort !== null && !bridgePort.learning && !bridgePort.unicastFlood &&
    bridgePort.multicastFlood === (floodsMulticast === true) && bridgePort.broadcastFlood &&
    !bridgePort.neighbourSuppression && bridgePort.isolated === (isolated === true);
}

function isRightBridge({ info }: Link): boolean {
  return info?.kind === "bridge" && !info.stp && !info.vlanFiltering && !info.multicastSnooping;
}

/** A changed VTEP address needs a new device too, because newer kernels bind the UDP socket to it. */
function isRightVxlan({ info }: Link, { vni, port, local, encryptedFrom }: WantedVxlan): boolean {
  return info?.kind === "vxlan" && info.vni === vni && info.port === port &&
    info.local !== null && info.local.equals(IpAddress.parse(local)) &&
    info.remote === null && info.underlayIndex === null && !info.learning && info.proxy &&
    (encryptedFrom === null || isRightEncryptedVxlan(info, encryptedFrom));
}

function isRightEncryptedVxlan(
  { sourcePorts, udpChecksum }: VxlanInfo,
  { low, high }: SourcePorts,
): boolean {
  return sourcePorts.low === low && sourcePorts.high === high && !udpChecksum;
}
