/** Gateways and devices as clients see them. Fields are picked one by one, so that secret keys stay out. */
import { Cidr, type Id } from "../../../base/mod.ts";
import type {
  DeviceProfile,
  DeviceStatus,
  GrantedDevice,
  Network,
  Node,
  PresharedKeySupport,
  StoredDevice,
} from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import { formatDeviceFile, Level, nameServerIn } from "../../../protocol/mod.ts";
import type { DeviceAccessView, DeviceView, NetworkView } from "../../../protocol/schema/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";
import {
  currentProfile,
  devicesNotEnabled,
  isPastDeadline,
  type NetworkDevices,
  presharedKeySupportOf,
  type StalePart,
  stalePartsOf,
} from "../../state/mod.ts";
import { notFound } from "../cluster_context.ts";
import type { View } from "../control.ts";

export const NETWORK_IN_PATH = { in: "path", field: "network" } as const;

/** The devices of one network. */
export class DeviceViews {
  readonly network: Network;
  readonly devices: NetworkDevices;
  /** Undefined if the node was removed. */
  readonly host: Node | undefined;
  readonly #view: View;
  #staleParts: ReadonlyMap<string, readonly StalePart[]> | undefined;

  /** @throws {ApiProblem} 404 unless the network has devices enabled */
  constructor(view: View, networkId: Id) {
    const { state } = view;
    const [network, devices] = [state.networks.get(networkId), state.devices.get(networkId)];
    if (network === undefined) throw notFound("network", networkId, NETWORK_IN_PATH);
    if (devices === undefined) throw new ApiProblem("not-found", devicesNotEnabled(network));
    this.#view = view;
    this.network = network;
    this.devices = devices;
    this.host = state.deviceHostOf(devices.gateway);
  }

  access(): DeviceAccessView {
    const { networkId, publicHost, port, keys, range, groups, cover } = this.devices.gateway;
    return {
      networkId,
      networkName: this.network.name,
      nodeId: this.host?.id ?? null,
      hostname: this.host?.facts.hostname ?? null,
      publicHost,
      port,
      publicKey: keys.publicKey,
      range,
      groups: groups.map(({ name, prefix }) => ({ name, prefix })),
      cover,
      allowedIps: this.#profile().allowedIps,
      nameServer: this.#nameServer(),
      deviceCount: this.devices.size,
      presharedKeySupport: this.presharedKeySupport,
      canDeclinePresharedKey: this.#view.state.level >= Level.workloads,
    };
  }

  get presharedKeySupport(): PresharedKeySupport {
    return presharedKeySupportOf(this.#view.state.level, this.host);
  }

  summary(): NonNullable<NetworkView["devices"]> {
    const { gateway: { range, port }, size: count } = this.devices;
    const expiredCount = this.devices.all().filter((one) => this.#isExpired(one)).length;
    return {
      nodeId: this.host?.id ?? null,
      range,
      port,
      count,
      expiredCount,
      staleCount: this.stale().length,
    };
  }

  device(device: StoredDevice & GrantedDevice, status?: DeviceStatus): DeviceView {
    const { id, networkId, name, group, ip, publicKey, dns, operatorId, profileId } = device;
    const { expiresAtMs, ended } = device;
    return {
      id,
      networkId,
      name,
      group,
      ip,
      publicKey,
      hasPresharedKey: device.hasPresharedKey ?? device.presharedKey !== undefined,
      ...(device.declinesPresharedKey && { declinesPresharedKey: true }),
      dns,
      state: this.#stateOf(device, status),
      createdAt: formatTime(device.createdAtMs),
      // Clients of 0.7.0 recognize a suspended device by this date.
      expiresAt: formatTime(ended?.reason === "recovered" ? 0 : expiresAtMs),
      ...(expiresAtMs > 0 && { grantedUntil: formatTime(expiresAtMs) }),
      ...(ended && { ended: { reason: ended.reason, at: formatTime(ended.atMs) } }),
      operatorId,
      allowedIps: this.devices.gateway.profiles.find(({ id }) => id === profileId)?.allowedIps ??
        [],
      stale: this.#stalePartsOf(device),
      status: status === undefined ? null : {
        lastHandshakeAt: status.handshakeAgeMs === null
          ? null
          : formatTime(Math.max(0, this.#view.stateTimeMs() - status.handshakeAgeMs)),
        receivedBytes: status.receivedBytes,
        sentBytes: status.sentBytes,
      },
    };
  }

  /** The file that the device would be issued now, without its secret keys. */
  config(device: Pick<StoredDevice, "ip" | "dns">): string {
    return formatDeviceFile(device, this.#profile(), this.#nameServer());
  }

  /** The devices that need a new file. */
  stale(): StoredDevice[] {
    return this.devices.all().filter((one) => this.#stalePartsOf(one).length > 0);
  }

  /** The devices with access that this node would not admit, because it is too old for their pre-shared keys. */
  cutOffOn(node: Node): StoredDevice[] {
    if (presharedKeySupportOf(this.#view.state.level, node) !== "host-outdated") return [];
    return this.devices.all()
      .filter((one) => one.presharedKey !== undefined && this.#stateOf(one) === "active");
  }

  #stalePartsOf({ profileId }: StoredDevice): readonly StalePart[] {
    const { devices, network } = this;
    this.#staleParts ??= stalePartsOf(
      devices.gateway,
      network,
      this.#view.state.routes(network.id),
    );
    return this.#staleParts.get(profileId) ?? [];
  }

  /** The API promises a status with `blocked`. Without one, a stored block is reported as `expired`. */
  #stateOf(device: StoredDevice, status?: DeviceStatus): DeviceView["state"] {
    if (this.#isExpired(device)) return "expired";
    if (device.ended === undefined) return status?.isBlocked ? "blocked" : "active";
    return status === undefined ? "expired" : "blocked";
  }

  /** A suspension by a recovery counts as an expiry, but a block does not. */
  #isExpired(device: StoredDevice): boolean {
    const { expiresAtMs, ended } = device;
    return (ended !== undefined && ended.reason !== "blocked") ||
      expiresAtMs <= this.#view.stateTimeMs() || isPastDeadline(device, this.#view.state.now);
  }

  #profile(): DeviceProfile {
    return currentProfile(
      this.devices.gateway,
      this.network,
      this.#view.state.routes(this.network.id),
    );
  }

  #nameServer(): string {
    return `${nameServerIn(Cidr.parse(this.network.subnet))}`;
  }
}
