/** Notices about the connection limits of networks. Hosts report the limits that they reach, or cannot enforce. */
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** One notice for each network that has a limit, and hosts that are too old to enforce it. */
export function* connectionLimitNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, limitsIgnoredBy, operatorConnectionLimits } of networks) {
    if (limitsIgnoredBy === undefined) continue;
    const hosts = listed(limitsIgnoredBy);
    yield {
      subject: "versions",
      tone: "warn",
      title: `The connection limits of ${name} are not enforced on ${hosts}`,
      text: operatorConnectionLimits === undefined
        ? `Connection limits require version 0.8.0. Upgrade ${hosts}.`
        : `A limited operator's connection limits require version 0.10.0. Upgrade ${hosts}.`,
      command: "agent node ls",
    };
  }
}
