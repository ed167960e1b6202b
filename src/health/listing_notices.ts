/** Notices about networks that share labels. Hosts report the containers that they cannot list. */
import type { Notice, Observation } from "./notice.ts";
import { listed } from "./wording.ts";

/** One notice for each network that shares labels, and has hosts that are too old for that. */
export function* listingNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, labelsIgnoredBy } of networks) {
    if (labelsIgnoredBy === undefined) continue;
    const hosts = listed(labelsIgnoredBy);
    yield {
      subject: "versions",
      tone: "warn",
      title: `Proxies on ${name} do not see the containers on ${hosts}`,
      text: `Sharing and reading labels requires version 0.9.0. Upgrade ${hosts}.`,
      command: "agent node ls",
    };
  }
}
