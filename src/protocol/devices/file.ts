/** A device's WireGuard configuration. It uses only the keys that every stock app accepts. */
import type { DeviceProfile, DeviceSettings, StoredDevice } from "../../model/mod.ts";
import { WORKLOAD_DOMAIN } from "../addresses.ts";
import { DEVICES } from "./terms.ts";

const KEY_PLACEHOLDER = "# PrivateKey = (the device's own)";
/** The other lines that {@linkcode formatDeviceFile} writes. No value has a control character, a quote or a comment. */
const EXPECTED_LINES: readonly RegExp[] = [
  /^(\[Interface\]|\[Peer\]|)$/,
  /^Address = [0-9.]+\/32$/,
  /^DNS = [0-9.]+, [a-z][a-z.]*$/,
  /^(MTU|PersistentKeepalive) = [0-9]+$/,
  /^PublicKey = [A-Za-z0-9+/]{43}=$/,
  /^Endpoint = ([\w.-]+|\[[0-9A-Fa-f:.]+\]):[0-9]+$/,
  /^AllowedIPs = [0-9.]+\/[0-9]+(, [0-9.]+\/[0-9]+)*$/,
];
/** Maximum number of devices that a message names. */
const MAX_NAMED = 20;

/** The value of `Endpoint`. */
export function deviceEndpointOf(
  { publicHost, port }: Pick<DeviceSettings, "publicHost" | "port">,
): string {
  return publicHost.includes(":") ? `[${publicHost}]:${port}` : `${publicHost}:${port}`;
}

/** The file, with a comment in place of the private key. */
export function formatDeviceFile(
  { ip, dns }: Pick<StoredDevice, "ip" | "dns">,
  { publicKey, endpoint, allowedIps }: Omit<DeviceProfile, "id">,
  nameServer: string,
): string {
  return [
    "[Interface]",
    KEY_PLACEHOLDER,
    `Address = ${ip}/32`,
    ...dns ? [`DNS = ${nameServer}, ${WORKLOAD_DOMAIN}`] : [],
    `MTU = ${DEVICES.mtuBytes}`,
    "[Peer]",
    `PublicKey = ${publicKey}`,
    `Endpoint = ${endpoint}`,
    `AllowedIPs = ${allowedIps.join(", ")}`,
    "PersistentKeepalive = 25",
    "",
  ].join("\n");
}

/**
 * The first line of a file that {@linkcode formatDeviceFile} could not have written, if any. `wg-quick` runs hooks such as
 * `PostUp` as root, so a file from a manager must pass this check before a user sees it.
 */
export function findUnexpectedLine(file: string): string | undefined {
  return file.split("\n").find((line) =>
    line !== KEY_PLACEHOLDER && !EXPECTED_LINES.some((pattern) => pattern.test(line))
  );
}

/** Completes the result of {@linkcode formatDeviceFile}. */
export function withPrivateKey(file: string, privateKey: string): string {
  return file.replace(KEY_PLACEHOLDER, `PrivateKey = ${privateKey}`);
}

/** Adds a pre-shared key to the result of {@linkcode formatDeviceFile}, which ends with its only `[Peer]` section. */
export function withPresharedKey(file: string, presharedKey: string): string {
  return `${file.trimEnd()}\nPresharedKey = ${presharedKey}\n`;
}

/** Lists some devices of a network in a message. */
export function namesOfDevices(
  network: string,
  devices: readonly { readonly name: string }[],
): string {
  const names = devices.map(({ name }) => name).sort().slice(0, MAX_NAMED).join(", ");
  return devices.length > MAX_NAMED
    ? `${names} and ${devices.length - MAX_NAMED} more (see \`agent device ls ${network}\`)`
    : names;
}

/** The warning for a change that leaves these devices with stale files. It omits those whose access has ended, because a renewal would restore it. */
export function staleFileWarnings(
  network: string,
  stale: readonly { readonly name: string; readonly ended?: unknown }[],
): string[] {
  const devices = stale.filter(({ ended }) => ended === undefined);
  if (devices.length === 0) return [];
  return [
    `These devices have stale files: ${namesOfDevices(network, devices)}. ` +
    `To issue a new file, run: agent device renew ${network} NAME --new-key --keep-expiry`,
  ];
}
