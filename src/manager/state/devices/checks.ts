/** The checks of devices that need no state. */
import { quote } from "../../../base/mod.ts";
import type { DeviceCommands, DeviceGateway, StoredDevice } from "../../../model/mod.ts";
import { DEVICES, isPublicCandidate, parsePublicAddress } from "../../../protocol/mod.ts";
import {
  array,
  type Check,
  flag,
  integer,
  nullable,
  object,
  oneOf,
  pattern,
  text,
} from "../check.ts";
import { avoid, subnet } from "../networks/subnet.ts";
import { rejectValue } from "../rejected.ts";
import { id, name, overlayAddress, prefix, revision, time } from "../validate.ts";

/** Only the canonical encoding, so that equal keys are equal strings. WireGuard reads all zeros as "no key". */
const KEY = /^(?!A{43})[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;
const key = pattern(KEY, "a WireGuard key: 44 characters of base64, as `wg pubkey` prints them");
const presharedKey = pattern(
  KEY,
  "a pre-shared key: 44 characters of base64, as `wg genpsk` prints them",
);
const keys = object({ privateKey: key, publicKey: key }, {});
const lifetimeMs = integer(DEVICES.minLifetimeMs, DEVICES.maxLifetimeMs);

const selectable: Check<string> = (value, at) => {
  if (value === "any") {
    rejectValue(at, 'The name "any" is reserved: device:any matches all devices');
  }
  return name(value, at);
};

/** Whether a checked public host is an IP address rather than a DNS name. */
export function isIpLiteral(host: string): boolean {
  return /^[0-9.]+$|:/.test(host);
}

/** Names that a device resolves to itself: RFC 6761, section 6.3, and the usual entries of /etc/hosts. */
const LOOPBACK_NAME = /(^|\.)localhost(\.localdomain)?$|^ip6-(localhost|loopback)$/;

const publicHost: Check<string> = (value, at) => {
  const given = text(1, 253)(value, at);
  if (/^([^:]*|\[.*\]):[0-9]+$/.test(given)) {
    rejectValue(at, `${quote(given)} includes a port. Set the port separately, with --port`);
  }
  try {
    const { host } = parsePublicAddress(given, DEVICES.defaultPort);
    if (isIpLiteral(host) ? isPublicCandidate(host) : !LOOPBACK_NAME.test(host)) return host;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  rejectValue(at, `${quote(given)} is not a DNS name or an IP address that devices can reach`);
};

const settings = {
  publicHost,
  port: integer(1, 65535),
  range: subnet(16, 24),
  cover: array(subnet(8, 32), 0, DEVICES.maxCover),
};
const named = { networkId: id, name: selectable };
const operatorId = nullable(id);
const added = {
  ...named,
  id,
  group: selectable,
  publicKey: key,
  dns: flag,
  lifetimeMs,
  operatorId,
};
const renewedAtMs = integer(0, Number.MAX_SAFE_INTEGER);
const condition = { ifRevision: revision };

/** The bodies of the commands. */
export const deviceBodies: {
  readonly [Kind in keyof DeviceCommands]: Check<DeviceCommands[Kind]>;
} = {
  "devices.enable": object({ networkId: id, keys }, {
    ...settings,
    ...condition,
    nodeId: id,
    newKey: flag,
    avoid,
    expire: array(named.name, 1, Infinity),
  }),
  "devices.disable": object({ networkId: id }, { ...condition, force: flag }),
  "device.add": object(added, { presharedKey, declinesPresharedKey: flag }),
  "device.renew": object({ ...named, operatorId }, {
    ...condition,
    publicKey: key,
    presharedKey: nullable(presharedKey),
    lifetimeMs,
    keepExpiry: flag,
  }),
  "device.end": object({ ...named, id, renewedAtMs, reason: oneOf("expired", "blocked") }, {}),
  "device.remove": object(named, condition),
};

const listOf = <Item>(item: Check<Item>): Check<readonly Item[]> => array(item, 0, Infinity);
const profileId = text(1, 64);

/** A gateway in a snapshot. */
export const savedGateway: Check<DeviceGateway> = object({
  ...settings,
  networkId: id,
  endpointId: id,
  keys,
  groups: listOf(object({ name, prefix, lastAssigned: integer(0, 254) }, {})),
  profiles: listOf(
    object(
      { id: profileId, publicKey: key, endpoint: text(1, 300), allowedIps: listOf(prefix) },
      {},
    ),
  ),
  removedNames: listOf(name),
  revision,
}, {});

/** A device in a snapshot. */
export const savedDevice: Check<StoredDevice> = object({
  ...added,
  ip: overlayAddress,
  profileId,
  createdAtMs: time,
  renewedAtMs,
  expiresAtMs: time,
}, {
  expiresSteadyMs: time,
  ended: object({ reason: oneOf("expired", "blocked", "recovered"), atMs: time }, {}),
  presharedKey,
  declinesPresharedKey: flag,
});
