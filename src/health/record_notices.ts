/** Notices about DNS records. */
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** For each network: one notice for its records without a target, and one for its hosts that are too old to serve records. */
export function* recordNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, unresolvedRecords, recordsIgnoredBy } of networks) {
    if (unresolvedRecords !== undefined) {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `The target of ${listed(unresolvedRecords)} on ${name} does not exist`,
        text: "A DNS record without a target has no address, and its name is not forwarded. " +
          "Start the target, point the record at another one, or remove the record.",
        command: `agent record ls ${name}`,
      };
    }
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
