/** The peers and set elements of devices, compared with what the kernel has. Pure. */
import { Cidr, IpAddress, SecretBytes } from "../../base/mod.ts";
import {
  addExpiringNftElements,
  addNftElements,
  deleteNftElements,
  type Request,
} from "../../lib/netlink/mod.ts";
import { deletePeer, setPeer, type WireGuardLink } from "../../lib/wireguard/mod.ts";
import type { ProjectedDevice } from "../../model/mod.ts";
import { deviceExpiryOf } from "../../protocol/mod.ts";
import { DEVICE_TABLE, VALID } from "./filter.ts";

/** What the kernel has of some or all devices. */
export interface InstalledDevices {
  /** The allowed prefixes of each public key, separated by commas. */
  readonly peers: ReadonlyMap<string, string>;
  /** The pre-shared key of each public key, if it has one. */
  readonly presharedKeys: ReadonlyMap<string, SecretBytes | undefined>;
  /** When the element of each address expires. */
  readonly expiries: ReadonlyMap<string, number>;
  /** How inexact those times may be. */
  readonly toleranceMs: number;
}

/** What the kernel has after it was given these devices. */
export function installedAs(devices: readonly ProjectedDevice[]): InstalledDevices {
  return {
    peers: new Map(devices.map((one) => [one.publicKey, prefixOf(one)])),
    presharedKeys: new Map(devices.map((one) => [one.publicKey, presharedKeyOf(one)])),
    expiries: new Map(devices.map((one) => [one.ip, deviceExpiryOf(one)])),
    toleranceMs: 0,
  };
}

/**
 * The requests that leave exactly the wanted peers. Deletions come first. A peer with the wrong pre-shared key is deleted and
 * added again, because the session of the old file would otherwise last for up to three minutes.
 */
export function planPeers(
  link: WireGuardLink,
  wanted: readonly ProjectedDevice[],
  { peers, presharedKeys }: InstalledDevices,
): readonly Request[] {
  const kept = new Set(
    wanted.filter((one) => isSameKey(presharedKeys.get(one.publicKey), presharedKeyOf(one)))
      .map(({ publicKey }) => publicKey),
  );
  return [
    ...peers.keys().filter((key) => !kept.has(key)).map((key) => deletePeer(link, key)),
    ...wanted.filter((one) =>
      !kept.has(one.publicKey) || peers.get(one.publicKey) !== prefixOf(one)
    )
      .map((one) => setPeer(link, one.publicKey, Cidr.parse(prefixOf(one)), presharedKeyOf(one))),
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
    const errorMs = Math.abs((expiries.get(device.ip) ?? -Infinity) - deviceExpiryOf(device));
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
      due.map((one) => ({
        key: [IpAddress.parse(one.ip)],
        remainingMs: deviceExpiryOf(one) - nowMs,
      })),
    ),
  ];
}

function presharedKeyOf({ preshared }: ProjectedDevice): SecretBytes | undefined {
  return preshared && new SecretBytes(Uint8Array.fromBase64(preshared.key));
}

function isSameKey(one: SecretBytes | undefined, other: SecretBytes | undefined): boolean {
  return one && other ? one.equals(other) : one === other;
}

function prefixOf({ ip }: ProjectedDevice): string {
  return `${ip}/32`;
}
