import { plainBytes, plainTime } from "../../../../base/mod.ts";
import { deviceEndpointOf } from "../../../../protocol/mod.ts";
import type { DeviceAccessView, DeviceView } from "../../../../protocol/schema/mod.ts";
import { formatFacts, formatTable } from "../../table.ts";

/** A table of devices, ordered by network and name. */
export function formatDevices(
  devices: readonly DeviceView[],
  networks: readonly DeviceAccessView[],
): string {
  const names = new Map(networks.map(({ networkId, networkName }) => [networkId, networkName]));
  return formatTable(
    ["NETWORK", "NAME", "GROUP", "ADDRESS", "STATE", "EXPIRES", "HANDSHAKE", "FILE", "PSK"],
    devices.map((device) => [
      names.get(device.networkId) ?? device.networkId,
      device.name,
      device.group,
      device.ip,
      formatState(device),
      formatExpiry(device),
      formatHandshake(device),
      formatStaleness(device),
      formatPresharedKey(device),
    ]).sort(),
  );
}

/** One device, a fact on each line. */
export function formatDevice(device: DeviceView): string {
  const { status } = device;
  return formatFacts([
    ["Name", device.name],
    ["Group", device.group],
    ["Address", device.ip],
    ["Public key", device.publicKey],
    ["State", formatState(device)],
    ["Expires", formatExpiry(device)],
    ["File", formatStaleness(device)],
    ...status === null ? [] : [
      ["Handshake", formatHandshake(device)],
      [
        "Transfer",
        `${plainBytes(status.receivedBytes)} received, ${plainBytes(status.sentBytes)} sent`,
      ],
    ] as const,
    ["PSK", formatPresharedKey(device)],
  ]);
}

/** How devices connect to a network. */
export function formatAccess(access: DeviceAccessView, columns?: number): string {
  return formatFacts([
    ["Network", access.networkName],
    ["Device host", access.hostname ?? "none"],
    ["Endpoint", `${deviceEndpointOf(access)} (UDP)`],
    ["Public key", access.publicKey],
    ["Range", access.range],
    ["Groups", access.groups.map(({ name, prefix }) => `${name} (${prefix})`).join(", ") || "-"],
    ["Allowed IPs", access.allowedIps.join(", ")],
    ["Devices", `${access.deviceCount}`],
  ], columns);
}

function formatState({ state, ended }: DeviceView): string {
  return ended?.reason === "blocked" ? "blocked" : state;
}

function formatExpiry({ expiresAt, grantedUntil }: DeviceView): string {
  const timeMs = Date.parse(expiresAt);
  if (timeMs !== 0) return plainTime(timeMs);
  return grantedUntil === undefined
    ? "at restore"
    : `at restore (was ${plainTime(Date.parse(grantedUntil))})`;
}

function formatHandshake({ status }: DeviceView): string {
  if (status === null) return "unknown";
  return status.lastHandshakeAt === null ? "never" : plainTime(Date.parse(status.lastHandshakeAt));
}

function formatPresharedKey({ hasPresharedKey }: DeviceView): string {
  return hasPresharedKey ? "yes" : "no";
}

function formatStaleness({ stale }: DeviceView): string {
  return stale.length === 0 ? "current" : `stale (${stale.join(", ")})`;
}
