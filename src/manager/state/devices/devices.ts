/** Adds, renews, ends and removes devices. Unless a rule names the device, only its host's projection changes. */
import { type Id, quote } from "../../../base/mod.ts";
import type { DeviceGateway, Rule, StoredDevice } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { touchDeviceNames } from "../networks/connection_log.ts";
import { reject, rejectValue } from "../rejected.ts";
import { findNetwork } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";
import { assignAddress, groupsInUse } from "./addresses.ts";
import type { DeviceTable } from "./device_table.ts";
import { findDevices } from "./gateways.ts";
import { expiryAfter, isPastDeadline, withEnd } from "./lifetimes.ts";
import { deviceHostOf } from "./placement.ts";
import {
  declinesAfterRenewal,
  renewedPresharedKey,
  requirePresharedKeySupport,
  withoutPresharedKey,
} from "./preshared_keys.ts";
import { currentProfile, requireNoLoop } from "./profiles.ts";
import { updateSelectors } from "./selectors.ts";

/** Maximum number of removals that can still be retried. */
const MAX_REMOVED_NAMES = 256;

export const addDevice: Decide<"device.add"> = (tables, body) => {
  const { networkId, name, group } = body;
  const devices = findDevices(tables, body);
  const rules = tables.rules.of(networkId);
  requireFreeNames(devices, body, rules);
  requireUnusedKey(devices, body.publicKey);
  if (body.presharedKey) requirePresharedKeySupport(tables, devices.gateway);
  const { ip, groups } = assignAddress(devices, group, rules);
  const { profileId, profiles } = issueProfile(tables, devices);
  const { timeMs } = tables;
  const device = {
    ...body,
    ip,
    profileId,
    createdAtMs: timeMs,
    renewedAtMs: timeMs,
    ...expiryAfter(tables, body.lifetimeMs),
  };
  const selectors = devices.prefixOf(group) === undefined ? [name, group] : [name];
  return {
    commit: (revision) => {
      devices.put(device);
      const nodes = [
        ...updateGateway(tables, devices, { groups, profiles, revision }),
        ...updateSelectors(tables, networkId, selectors, "resolve"),
        ...touchDeviceNames(tables, networkId),
      ];
      return { value: withoutPresharedKey(device), touched: { nodes } };
    },
  };
};

export const renewDevice: Decide<"device.renew"> = (tables, body) => {
  const devices = findDevices(tables, body);
  const stored = devices.named(body.name) ?? rejectUnknown(tables, body);
  const { ended, presharedKey: _, declinesPresharedKey: __, ...before } = stored;
  if (body.keepExpiry && body.lifetimeMs !== undefined) {
    rejectValue("/keepExpiry", "A renewal cannot both keep the expiry and set a new lifetime");
  }
  const { lifetimeMs = before.lifetimeMs, publicKey = before.publicKey, operatorId } = body;
  const hasNewKey = publicKey !== before.publicKey;
  if (hasNewKey) requireUnusedKey(devices, publicKey);
  const presharedKey = renewedPresharedKey(stored, body);
  if (body.presharedKey) requirePresharedKeySupport(tables, devices.gateway);
  const { profileId, profiles } = body.publicKey === undefined
    ? { profileId: before.profileId, profiles: devices.gateway.profiles }
    : issueProfile(tables, devices);
  const renewed = {
    ...before,
    ...(hasNewKey && { publicKey, operatorId }),
    ...(presharedKey !== undefined && { presharedKey }),
    ...(declinesAfterRenewal(tables, stored, body) && { declinesPresharedKey: true }),
    profileId,
    lifetimeMs,
    // A host lifts only an earlier block, and the clock may have gone back since.
    renewedAtMs: Math.max(tables.timeMs, before.renewedAtMs + 1, (ended?.atMs ?? -1) + 1),
    ...(!body.keepExpiry && expiryAfter(tables, lifetimeMs)),
  };
  const device = isPastDeadline(renewed, tables)
    ? withEnd(renewed, "expired", ended?.reason === "expired" ? ended.atMs : tables.timeMs)
    : renewed;
  return {
    commit: (revision) => {
      devices.put(device);
      return {
        value: withoutPresharedKey(device),
        touched: { nodes: updateGateway(tables, devices, { profiles, revision }) },
      };
    },
  };
};

export const endDevice: Decide<"device.end"> = (tables, body) => {
  const { reason } = body;
  const devices = tables.devices.get(body.networkId);
  const device = devices?.named(body.name);
  if (devices === undefined || device?.id !== body.id) return { value: {} };
  // A block takes precedence, because it tells the administrator not to renew the device.
  const isNew = reason === "blocked"
    ? device.ended?.reason !== "blocked"
    : device.ended === undefined && isPastDeadline(device, tables);
  if (!isNew || device.renewedAtMs !== body.renewedAtMs) return { value: {} };
  return {
    commit: (revision) => {
      devices.put(withEnd(device, reason, tables.timeMs));
      return { value: {}, touched: { nodes: updateGateway(tables, devices, { revision }) } };
    },
  };
};

export const removeDevice: Decide<"device.remove"> = (tables, body) => {
  const devices = findDevices(tables, body);
  const device = devices.named(body.name);
  const earlier = devices.gateway.removedNames;
  if (device === undefined) {
    // A group can take the name of a removed device. Success would suggest that its members are gone.
    if (devices.all().some(({ group }) => group === body.name)) {
      reject("not-found", `${body.name} is a group, not a device. Remove its devices by name`);
    }
    return earlier.includes(body.name) ? { value: {} } : rejectUnknown(tables, body);
  }
  return {
    commit: (revision) => {
      devices.delete(device);
      const removedNames = [...earlier, device.name].slice(-MAX_REMOVED_NAMES);
      const nodes = [
        ...updateGateway(tables, devices, { removedNames, revision }),
        ...updateSelectors(tables, body.networkId, [device.name], "delete"),
        ...touchDeviceNames(tables, body.networkId),
      ];
      return { value: {}, touched: { nodes } };
    },
  };
};

/** A restored state may contain devices that were removed since, so all are suspended. Blocked ones stay blocked. */
export function expireAllDevices(tables: Tables, revision: number): void {
  for (const devices of tables.devices.values()) {
    for (const device of devices.all()) {
      if (tables.level < Level.tenants) devices.put({ ...device, expiresAtMs: 0 });
      else if (device.ended?.reason !== "blocked") {
        devices.put(withEnd(device, "recovered", tables.timeMs));
      }
    }
    updateGateway(tables, devices, { revision });
  }
}

/** Returns the nodes whose projection changes. */
function updateGateway(
  tables: Tables,
  { gateway }: DeviceTable,
  change: Partial<DeviceGateway> & Pick<DeviceGateway, "revision">,
): Id[] {
  tables.putGateway({ ...gateway, ...change });
  const host = deviceHostOf(tables, gateway);
  return host === undefined ? [] : [host.id];
}

/** The profile for a new file. Unused profiles are dropped only when a new one is stored, which is rare. */
function issueProfile(
  tables: Tables,
  devices: DeviceTable,
): Pick<StoredDevice, "profileId"> & Pick<DeviceGateway, "profiles"> {
  const { gateway } = devices;
  const { profiles, networkId } = gateway;
  const profile = currentProfile(
    gateway,
    findNetwork(tables, gateway),
    tables.routes.ofNetwork(networkId),
  );
  if (profiles.some(({ id }) => id === profile.id)) return { profileId: profile.id, profiles };
  requireNoLoop(gateway, profile);
  const used = new Set(devices.all().map(({ profileId }) => profileId));
  return {
    profileId: profile.id,
    profiles: [...profiles.filter(({ id }) => used.has(id)), profile],
  };
}

function requireFreeNames(
  devices: DeviceTable,
  { name, group }: Pick<StoredDevice, "name" | "group">,
  rules: readonly Rule[],
): void {
  if (devices.named(name) !== undefined) {
    reject(
      "name-taken",
      `The device ${name} already exists. To replace its file, use \`agent device renew\` with --new-key --keep-expiry`,
      { field: "/name" },
    );
  }
  const isGroup = name === group ||
    (devices.prefixOf(name) !== undefined && groupsInUse(devices, rules).has(name));
  if (!isGroup && devices.named(group) === undefined) return;
  reject(
    "name-taken",
    `A device and a group cannot both be called ${isGroup ? name : group}. Choose a different name`,
    { field: isGroup ? "/name" : "/group" },
  );
}

function requireUnusedKey(devices: DeviceTable, publicKey: string): void {
  const holder = publicKey === devices.gateway.keys.publicKey
    ? "the device host"
    : devices.withKey(publicKey)?.name;
  if (holder === undefined) return;
  reject("in-use", `This public key belongs to ${holder}. Each device needs its own key`, {
    field: "/publicKey",
  });
}

function rejectUnknown(tables: Tables, body: Pick<StoredDevice, "networkId" | "name">): never {
  reject("not-found", noSuchDevice(findNetwork(tables, body).name, body.name));
}

/** The message for an unknown device. */
export function noSuchDevice(network: string, name: string): string {
  return `${network} has no device ${quote(name)}. See \`agent device ls ${network}\``;
}
