/** The peers and set elements of devices, compared with what the kernel has. Pure. */
import { Cidr, IpAddress } from "../../base/mod.ts";
import {
  addExpiringNftElements,
  addNftElements,
  deleteNftElements,
  type Request,
} from "../../lib/netlink/mod.ts";
import { deletePeer, setPeer, type WireGuardLink } from "../../lib/wireguard/mod.ts";
import type { ProjectedDevice } from "../../model/mod.ts";
import { DEVICE_TABLE, VALID } from "./filter.ts";

/** What the kernel has of some or all devices. */
export interface InstalledDevices {
  /** The allowed prefixes of each public key, separated by commas. */
  readonly peers: ReadonlyMap<string, string>;
  /** When the element of each address expires. */
  readonly expiries: ReadonlyMap<string, number>;
  /** How inexact those times may be. */
  readonly toleranceMs: number;
}

/** What the kernel has after it was given these devices. */
export function installedAs(devices: readonly ProjectedDevice[]): InstalledDevices {
  return {
    peers: new Map(devices.map((one) => [one.publicKey, prefixOf(one)])),
    expiries: new Map(devices.map(({ ip, expiresAtMs }) => [ip, expiresAtMs])),
    toleranceMs: 0,
  };
}

/** The requests that leave exactly the wanted peers. Deletions come first. */
export function planPeers(
  link: WireGuardLink,
  wanted: readonly ProjectedDevice[],
  { peers }: InstalledDevices,
): readonly Request[] {
  const keys = new Set(wanted.map(({ publicKey }) => publicKey));
  return [
    ...peers.keys().filter((key) => !keys.has(key)).map((key) => deletePeer(link, key)),
    ...wanted.filter((one) => peers.get(one.publicKey) !== prefixOf(one))
      .map((one) => setPeer(link, one.publicKey, Cidr.parse(prefixOf(one)))),
  ];
}

/** One transaction that leaves exactly the wanted elements. A renewed device loses no packet. */
export function planElements(
  wanted: readonly ProjectedDevice[],
  { expiries, toleranceMs }: InstalledDevices,
  nowMs: number,
): readonly Request[] {
  const outdated = new Set(expiries.keys());
  const due: ProjectedDevice[] = [];
  for (const device of wanted) {
    const errorMs = Math.abs((expiries.get(device.ip) ?? -Infinity) - device.expiresAtMs);
    if (errorMs <= toleranceMs) outdated.delete(device.ip);
    else due.push(device);
  }
  const keys = [...outdated].map((ip) => [IpAddress.parse(ip)]);
  return [
    // An element may expire at any moment, and deleting a missing one would fail the transaction.
    ...addNftElements(DEVICE_TABLE, VALID, keys),
    ...deleteNftElements(DEVICE_TABLE, VALID, keys),
    ...addExpiringNftElements(
      DEVICE_TABLE,
      VALID,
      due.map(({ ip, expiresAtMs }) => ({
        key: [IpAddress.parse(ip)],
        remainingMs: expiresAtMs - nowMs,
      })),
    ),
  ];
}

function prefixOf({ ip }: ProjectedDevice): string {
  return `${ip}/32`;
}
