/** What a network can have beyond open IPv4 unicast. A network has no field for what it does not have. */
import type { CommandBodies, Network } from "../../../model/mod.ts";
import { EXTENSIONS } from "../levels.ts";
import { rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { subnet6After } from "./ipv6.ts";

/** These fields of a network. */
export type Extensions = Pick<Network, "subnet6" | "multicast" | "defaultAction">;

/** What a network has after a command. @throws {Rejected} when it cannot have that */
export function extensionsAfter(
  tables: Tables,
  before: Extensions & Pick<Network, "name" | "kubernetes">,
  body: Pick<CommandBodies["network.update"], "ipv6" | keyof Extensions>,
): Extensions {
  const subnet6 = subnet6After(tables, before, body);
  const { multicast = before.multicast ?? null, defaultAction = before.defaultAction ?? "allow" } =
    body;
  const after: Extensions = {
    ...(subnet6 !== undefined && { subnet6 }),
    ...(multicast !== null && { multicast }),
    ...(defaultAction !== "allow" && { defaultAction }),
  };
  const asked = EXTENSIONS.find((one) => one.isIn(after));
  if (asked !== undefined && before.kubernetes !== undefined) {
    rejectValue("", `${asked.what} is not for pod networks, and ${before.name} is one`);
  }
  return after;
}

/** Whether two networks have the same. */
export function isSameExtensions(one: Extensions, other: Extensions): boolean {
  return one.subnet6 === other.subnet6 && one.defaultAction === other.defaultAction &&
    one.multicast?.packetsPerSecond === other.multicast?.packetsPerSecond;
}
