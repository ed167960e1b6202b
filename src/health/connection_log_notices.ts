/** Notices about the connection logs of networks. Hosts report their own faults. */
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** One notice for each network that has a log, and hosts that are too old to write it. */
export function* connectionLogNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, logIgnoredBy } of networks) {
    if (logIgnoredBy === undefined) continue;
    const hosts = listed(logIgnoredBy);
    yield {
      subject: "versions",
      tone: "warn",
      title: `Connections to the workloads of ${name} on ${hosts} are not logged`,
      text: `The connection log requires version 0.10.0. Upgrade ${hosts}.`,
      command: "agent node ls",
    };
  }
}
