import { type Id, LiveList, type Piece } from "../../../base/mod.ts";
import type {
  DeviceGateway,
  NamedDevice,
  ProjectedDevice,
  StoredDevice,
} from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";

/** The read-only side of a {@linkcode DeviceTable}. */
export type NetworkDevices = Readonly<
  Omit<DeviceTable, "put" | "delete" | "piecesFor" | "namePieces">
>;

/** The gateway and the devices of one network, indexed so that a change never visits other devices. */
export class DeviceTable {
  gateway: DeviceGateway;
  readonly #byName = new Map<string, StoredDevice>();
  readonly #byIp = new Map<string, StoredDevice>();
  readonly #byKey = new Map<string, StoredDevice>();
  /** By whether they have the pre-shared keys. */
  readonly #projected = new Map<boolean, LiveList<StoredDevice>>();
  #names: LiveList<StoredDevice> | null = null;

  constructor(gateway: DeviceGateway) {
    this.gateway = gateway;
  }

  get size(): number {
    return this.#byName.size;
  }

  /**
   * The devices as a host of this format level receives them. One that cannot use pre-shared keys gets none, because before 0.6.0
   * its TLS has no post-quantum key exchange.
   */
  piecesFor(level: number): readonly Piece[] {
    return this.#projected.getOrInsertComputed(
      level >= Level.applications,
      (hasKeys) =>
        new LiveList<StoredDevice>({
          ofGroup: (name) => [this.named(name) ?? []].flat(),
          idOf: ({ id }) => id,
          show: (device) => projectDevice(device, { hasKeys }),
        }, this.#byName.keys()),
    ).pieces;
  }

  /** The devices as hosts that log connections receive them: without keys. */
  get namePieces(): readonly Piece[] {
    this.#names ??= new LiveList<StoredDevice>({
      ofGroup: (name) => [this.named(name) ?? []].flat(),
      idOf: ({ id }) => id,
      show: ({ id, name, group, ip }): NamedDevice => ({ id, name, group, ip }),
    }, this.#byName.keys());
    return this.#names.pieces;
  }

  /** Oldest first. */
  all(): StoredDevice[] {
    return [...this.#byName.values()];
  }

  named(name: string): StoredDevice | undefined {
    return this.#byName.get(name);
  }

  at(ip: string): StoredDevice | undefined {
    return this.#byIp.get(ip);
  }

  withKey(publicKey: string): StoredDevice | undefined {
    return this.#byKey.get(publicKey);
  }

  /** The prefix that `device:SELECTOR` matches, if there is such a device or group. */
  prefixOf(selector: string): string | undefined {
    if (selector === "any") return this.gateway.range;
    const device = this.named(selector);
    return device
      ? `${device.ip}/32`
      : this.gateway.groups.find(({ name }) => name === selector)?.prefix;
  }

  /** Adds a device, or replaces the one with the same name and address. */
  put(device: StoredDevice): void {
    this.#byKey.delete((this.named(device.name) ?? device).publicKey);
    this.#byName.set(device.name, device);
    this.#byIp.set(device.ip, device);
    this.#byKey.set(device.publicKey, device);
    for (const list of this.#projected.values()) list.touch(device.name);
    this.#names?.touch(device.name);
  }

  delete({ name, ip, publicKey }: StoredDevice): void {
    this.#byName.delete(name);
    this.#byIp.delete(ip);
    this.#byKey.delete(publicKey);
    for (const list of this.#projected.values()) list.touch(name);
    this.#names?.touch(name);
  }
}

function projectDevice(
  device: StoredDevice,
  { hasKeys }: { readonly hasKeys: boolean },
): ProjectedDevice {
  const { id, name, publicKey, ip, renewedAtMs, expiresAtMs, ended, presharedKey: key } = device;
  const refused = { id, name, publicKey, ip, renewedAtMs, expiresAtMs: 0 };
  if (ended || (key !== undefined && !hasKeys)) return refused;
  return key === undefined
    ? { ...refused, expiresAtMs }
    : { ...refused, preshared: { key, expiresAtMs } };
}

/** The device ranges of all networks. */
export function deviceRanges(devices: ReadonlyMap<Id, DeviceTable>): string[] {
  return [...devices.values()].map(({ gateway }) => gateway.range);
}
