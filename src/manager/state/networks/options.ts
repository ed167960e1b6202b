/** How commands change the options of a network. */
import { Cidr, isSameJson, messageOf } from "../../../base/mod.ts";
import type { CommandBodies, Network, NetworkOptions } from "../../../model/mod.ts";
import {
  hasBorder,
  Level,
  MAX_CONNECTION_LIMIT,
  MAX_RULES,
  MAX_SPARES,
  optionChangesOf,
  optionsOf,
  parseRulePrefix,
} from "../../../protocol/mod.ts";
import { array, type Check, flag, integer, nullable } from "../check.ts";
import { OPTIONS } from "../levels.ts";
import { labelPrefixes, labelReaders } from "../listings/checks.ts";
import { recordList, requireUsableRecords } from "../records/checks.ts";
import { rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { defaultAction, multicast } from "../validate.ts";
import { addedSubnetsAfter, MAX_ADDED_SUBNETS } from "./free_subnets.ts";
import { automaticAddresses } from "./ipam.ts";
import { subnet6After } from "./ipv6.ts";
import { subnet, subnet6 } from "./subnet.ts";

const client: Check<string> = (value, at) => {
  try {
    return parseRulePrefix(`${value}`.toLowerCase());
  } catch (error) {
    return rejectValue(at, messageOf(error));
  }
};

/** The check of each option, in a new network and in a snapshot. */
export const optionChecks: {
  readonly [Name in keyof NetworkOptions]-?: Check<NonNullable<NetworkOptions[Name]>>;
} = {
  subnet6,
  multicast,
  defaultAction,
  spare: integer(0, MAX_SPARES),
  egress: defaultAction,
  ingress: defaultAction,
  ipRange: subnet(8, 32),
  addedSubnets: array(subnet(8, 29), 0, MAX_ADDED_SUBNETS),
  compose: flag,
  guardsBridges: flag,
  banned: (value, at) => [...new Set(array(client, 0, MAX_RULES.bans)(value, at))].sort(),
  records: recordList,
  maxConnections: integer(0, MAX_CONNECTION_LIMIT),
  maxConnectionRate: integer(0, MAX_CONNECTION_LIMIT),
  shareLabels: labelPrefixes,
  labelReaders,
  logConnections: flag,
};

/** The same in a change. */
export const optionChangeChecks = {
  ...optionChecks,
  multicast: nullable(multicast),
  ipRange: nullable(optionChecks.ipRange),
};

/** What a network has after a command. @throws {Rejected} when it cannot have that */
export function optionsAfter(
  tables: Tables,
  before: NetworkOptions & Pick<Network, "name" | "subnet" | "kubernetes">,
  body: Pick<CommandBodies["network.update"], "grow" | "avoid" | "ipv6" | keyof NetworkOptions>,
): NetworkOptions {
  const changes = optionChangesOf(body);
  const getsBorder = !hasBorder(before) && hasBorder(changes) && tables.level >= Level.spokes;
  const after = optionsOf({
    ...before,
    ...(getsBorder && { guardsBridges: true }),
    ...changes,
    subnet6: subnet6After(tables, before, body),
    addedSubnets: addedSubnetsAfter(tables, before, body),
  });
  const asked = OPTIONS.find((one) => one.isIn(after));
  if (asked !== undefined && before.kubernetes !== undefined) {
    rejectValue("", `${asked.what} is not supported on the pod network ${before.name}`);
  }
  if (changes.records !== undefined) {
    requireUsableRecords({ name: before.name, records: after.records }, "/records");
  }
  if (after.ipRange !== undefined) requireRangeIn(before.subnet, after.ipRange);
  return after;
}

function requireRangeIn(subnet: string, range: string): void {
  const [outer, inner] = [Cidr.parse(subnet), Cidr.parse(range)];
  if (!outer.overlaps(inner) || inner.prefixLength < outer.prefixLength) {
    rejectValue("/ipRange", `The range ${range} is not within the subnet ${subnet}`);
  }
  const { first, last } = automaticAddresses({ subnet, ipRange: range });
  if (first > last) rejectValue("/ipRange", `The range ${range} has only reserved addresses`);
}

/** Whether two networks have the same, and the same connection limits of an operator. */
export function isSameOptions(one: Network, other: Network): boolean {
  return isSameJson(optionsOf(one), optionsOf(other)) &&
    isSameJson(one.operatorConnectionLimits, other.operatorConnectionLimits);
}
