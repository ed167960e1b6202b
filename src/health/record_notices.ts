/** Notices about DNS records. */
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** One notice for each network that has records, and hosts that are too old to serve them. */
export function* recordNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, recordsIgnoredBy } of networks) {
    if (recordsIgnoredBy === undefined) continue;
    const hosts = listed(recordsIgnoredBy);
    yield {
      subject: "versions",
      tone: "warn",
      title: `The DNS records of ${name} do not work on ${hosts}`,
      text: "Queries for these names go to external name servers there. " +
        `Records require version 0.8.0. Upgrade ${hosts}.`,
      command: `agent record ls ${name}`,
    };
  }
}
