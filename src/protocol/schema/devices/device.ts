/** Shapes of `agent device`. */
import * as z from "zod";
import type { DeviceReport } from "../../../model/mod.ts";
import { DEVICES } from "../../mod.ts";
import {
  addressText,
  id,
  lineOfText,
  listOf,
  name,
  pageFields,
  reference,
  timestamp,
  wholeNumber,
} from "../parts.ts";
import { modelShape, named, shape } from "../shape.ts";

const port = z.int().min(1).max(65535);
const publicKey = lineOfText(1, 64);
const presharedKey = lineOfText(1, 64);
const lifetimeMs = z.int().min(DEVICES.minLifetimeMs).max(DEVICES.maxLifetimeMs);
const prefixes = z.array(addressText);

const warnings = [
  z.array(z.string()).optional(),
  "Warnings to show to the user. Only in the response to a change.",
] as const;

const PUBLIC_HOST = "DNS name or IP address at which devices reach the device host.";
const COVER = "Extra prefixes that device files send into the tunnel, to cover future routes.";
const PUBLIC_KEY = "The device's WireGuard public key, as `wg pubkey` prints it.";
const PRESHARED_KEY =
  "The `PresharedKey` of the device's file, as `wg genpsk` prints it. No response contains it, so add it to `config` yourself.";
const DNS = "Whether the device's file sets the network's name server.";

export const deviceAccessRequest = named(
  "DeviceAccessRequest",
  shape({
    node: [reference.optional(), "ID or hostname of the device host. Required the first time."],
    publicHost: [reference.optional(), `${PUBLIC_HOST} Required the first time.`],
    port: [
      port.optional(),
      `UDP port (default: the first one from ${DEVICES.defaultPort} that no other tunnel on the device host uses).`,
    ],
    range: [
      addressText.optional(),
      `Addresses of the devices (default: a free /20 of ${DEVICES.pool}). Cannot be changed later.`,
    ],
    cover: [listOf(addressText, 0, DEVICES.maxCover).optional(), COVER],
    newKey: [
      z.boolean().optional(),
      "Replace the device host's key. Every device then needs a new file.",
    ],
  }),
);
export type DeviceAccessRequest = z.output<typeof deviceAccessRequest>;

export const deviceAccessView = named(
  "DeviceAccess",
  shape({
    networkId: [id, "The network that the devices connect to."],
    networkName: [z.string(), "Name of that network."],
    nodeId: [id.nullable(), "The device host, or null if that node was removed."],
    hostname: [z.string().nullable(), "Hostname of the device host."],
    publicHost: [z.string(), PUBLIC_HOST],
    port: [port, "UDP port of the tunnel."],
    publicKey: [publicKey, "The device host's WireGuard public key."],
    range: [addressText, "Addresses of all devices, which is what `device:any` matches."],
    groups: [
      z.array(shape({ name: [name, "The group's name."], prefix: [addressText, "Its /24."] })),
      "The device groups.",
    ],
    cover: [prefixes, COVER],
    allowedIps: [
      prefixes,
      "`AllowedIPs` of a file issued now: subnets, routes and `cover`, merged.",
    ],
    nameServer: [addressText, "`DNS` of a device's file."],
    deviceCount: [wholeNumber, "Number of devices, including expired ones."],
    presharedKeySupport: [
      z.enum(["available", "managers-outdated", "host-outdated"]).optional(),
      "Whether a device can be given a `presharedKey`, or which programs predate 0.9.0. An outdated host admits no device that has one.",
    ],
    canDeclinePresharedKey: [
      z.boolean().optional(),
      "Whether the cluster records a `presharedKey` of null. It needs managers of 0.10.0.",
    ],
    warnings,
  }),
);
export type DeviceAccessView = z.output<typeof deviceAccessView>;

export const deviceRequest = named(
  "DeviceRequest",
  shape({
    name: [name, "Must be unique among the network's devices and groups."],
    group: [name.optional(), `Created on first use (default: \`${DEVICES.defaultGroup}\`).`],
    publicKey: [publicKey, PUBLIC_KEY],
    lifetimeMs: [lifetimeMs.optional(), "Time until the device expires (default: 90 days)."],
    dns: [z.boolean().optional(), `${DNS} True by default.`],
    presharedKey: [
      presharedKey.nullable().optional(),
      `${PRESHARED_KEY} Null records that the device declines one.`,
    ],
  }),
);
export type DeviceRequest = z.output<typeof deviceRequest>;

export const deviceRenewal = named(
  "DeviceRenewal",
  shape({
    name: [name, "The device."],
    lifetimeMs: [
      lifetimeMs.optional(),
      "Time from now until the device expires (default: its previous lifetime).",
    ],
    keepExpiry: [
      z.boolean().optional(),
      "Keep `grantedUntil` instead of restarting the lifetime. Cannot be combined with `lifetimeMs`.",
    ],
    publicKey: [
      publicKey.optional(),
      "Public key of a newly issued file, which clears `stale`. It may be the current key.",
    ],
    presharedKey: [
      presharedKey.nullable().optional(),
      `${PRESHARED_KEY} Requires \`publicKey\`. Null removes the key, and records that the device declines one. If omitted, the key is kept unless \`publicKey\` changes.`,
    ],
  }),
);
export type DeviceRenewal = z.output<typeof deviceRenewal>;

export const deviceView = named(
  "Device",
  shape({
    id: [id, "Never changes."],
    networkId: [id, "The network that it connects to."],
    name: [name, "Rules match it as `device:NAME`."],
    group: [name, "Rules match it as `device:GROUP`."],
    ip: [addressText, "Its address inside the tunnel."],
    publicKey: [publicKey, PUBLIC_KEY],
    hasPresharedKey: [z.boolean().optional(), "Whether its file has a `PresharedKey`."],
    declinesPresharedKey: [
      z.boolean().optional(),
      "True if its last file was issued without a `PresharedKey` on request. `agent device renew` then adds none.",
    ],
    dns: [z.boolean(), DNS],
    state: [
      z.enum(["active", "expired", "blocked"]),
      "`blocked` is only reported together with `status`. Without it, a block in `ended` is reported as `expired`.",
    ],
    createdAt: [timestamp, "When it was added."],
    expiresAt: [
      timestamp,
      "When its access ends, or 1970 while a restore or recovery has suspended it.",
    ],
    grantedUntil: [
      timestamp.optional(),
      "The end date that it was given, even while it is suspended. Absent if that is unknown.",
    ],
    ended: [
      shape({
        reason: [z.enum(["expired", "blocked", "recovered"]), "`recovered` includes a restore."],
        at: [timestamp, "When the cluster stored the end."],
      }).optional(),
      "Present once the cluster has stored that its access has ended. Only a renewal undoes that.",
    ],
    operatorId: [
      id.nullable(),
      "The operator that supplied its key, or null for root on a manager.",
    ],
    allowedIps: [prefixes, "`AllowedIPs` of the file that it was issued."],
    stale: [
      z.array(z.enum(["key", "endpoint", "prefixes"])),
      "What is out of date in that file: the host's key, its address or port, or `AllowedIPs`.",
    ],
    status: [
      shape({
        lastHandshakeAt: [
          timestamp.nullable(),
          "Null if there was none since the tunnel was created.",
        ],
        receivedBytes: [wholeNumber, "Bytes received from the device."],
        sentBytes: [wholeNumber, "Bytes sent to the device."],
      }).nullable(),
      "Live data from the device host, or null if it was not asked or did not answer.",
    ],
    config: [
      z.string().optional(),
      "Its file as it would be issued now, without `PrivateKey` and `PresharedKey`. Only in responses about a single device.",
    ],
    warnings,
  }),
);
export type DeviceView = z.output<typeof deviceView>;

const queryFlag = z.enum(["true", "false"]).optional();
const listFields = {
  ...pageFields,
  status: [queryFlag, "If true, asks the device host for handshakes, counters and blocks."],
} as const;

export const allDevicesQuery = shape(listFields);
export const devicesQuery = shape({
  ...listFields,
  name: [name.optional(), "Return only this device, or 404."],
});
export const deviceNameQuery = shape({ name: [name, "The device's name."] });
export const disableQuery = shape({
  force: [queryFlag, "If true, also removes the network's devices."],
});

export const deviceReport: z.ZodType<DeviceReport> = modelShape("DeviceReport", {
  v: z.literal(1),
  orderId: id,
  problem: lineOfText(1, 1000).optional(),
  devices: listOf(
    modelShape("DeviceStatus", {
      id,
      handshakeAgeMs: wholeNumber.nullable(),
      receivedBytes: wholeNumber,
      sentBytes: wholeNumber,
      isBlocked: z.boolean(),
    }),
    0,
    1000,
  ).optional(),
});
