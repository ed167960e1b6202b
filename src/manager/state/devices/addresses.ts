/** Assigns addresses to devices. An offline host may still have a removed device's rules, so a freed address is reused last. */
import type { DeviceGroup, Rule } from "../../../model/mod.ts";
import { deviceSelectorOf } from "../../../protocol/mod.ts";
import { formatIpv4 } from "../networks/ipam.ts";
import { formatIpv4Prefix, prefixSize } from "../networks/prefix_index.ts";
import { reject } from "../rejected.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import type { DeviceTable } from "./device_table.ts";

const GROUP_LENGTH = 24;
/** Maximum number of devices in a group: .1 to .254. */
const GROUP_SIZE = 254;

/** The next address of a group, and the gateway's groups once it is taken. @throws {Rejected} when there is none */
export function assignAddress(
  devices: DeviceTable,
  groupName: string,
  rules: readonly Rule[],
): { readonly ip: string; readonly groups: readonly DeviceGroup[] } {
  const { groups, range } = devices.gateway;
  const existing = groups.findIndex(({ name }) => name === groupName);
  const index = existing >= 0 ? existing : freeGroupIndex(devices, rules);
  const start = ipv4Prefix(range).start + index * prefixSize(GROUP_LENGTH);
  for (let step = 0; step < GROUP_SIZE; step++) {
    const lastAssigned = ((groups[index]?.lastAssigned ?? 0) + step) % GROUP_SIZE + 1;
    const ip = formatIpv4(start + lastAssigned);
    if (devices.at(ip) !== undefined) continue;
    const prefix = formatIpv4Prefix({ start, length: GROUP_LENGTH });
    return { ip, groups: groups.toSpliced(index, 1, { name: groupName, prefix, lastAssigned }) };
  }
  reject(
    "subnet-exhausted",
    `The group ${groupName} is full (${GROUP_SIZE} devices). Remove a device, or use a different --group`,
    { field: "/group" },
  );
}

/** The names that devices or rules refer to. Any other group gives up its name and its prefix on demand. */
export function groupsInUse(devices: DeviceTable, rules: readonly Rule[]): ReadonlySet<string> {
  return new Set([
    ...devices.all().map(({ group }) => group),
    ...rules.flatMap(({ from }) => deviceSelectorOf(from) ?? []),
  ]);
}

/** A /24 that was never used, or else that of a group with neither devices nor rules. */
function freeGroupIndex(devices: DeviceTable, rules: readonly Rule[]): number {
  const { groups, range } = devices.gateway;
  if (groups.length < 2 ** (GROUP_LENGTH - ipv4Prefix(range).length)) return groups.length;
  const used = groupsInUse(devices, rules);
  const index = groups.findIndex(({ name }) => !used.has(name));
  if (index >= 0) return index;
  reject(
    "subnet-exhausted",
    `The device range ${range} has no room for another group. ` +
      "Use an existing group, or free one by removing its devices and rules",
    { field: "/group" },
  );
}
