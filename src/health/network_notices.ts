import type { NetworkView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";

/** What a network as a whole needs of a person. */
export function* networkNotices(network: NetworkView): Iterable<Notice> {
  const { name, addresses, kubernetes } = network;
  // A pod network cannot grow, and has a notice of its own.
  if (addresses !== undefined && kubernetes === undefined) {
    yield {
      subject: "limits",
      tone: "warn",
      title: `${addresses.used} of ${addresses.total} addresses of ${name} are taken`,
      text: "When all are taken, no further workload starts. The network can grow while it runs.",
      command: `agent network update ${name} --grow`,
    };
  }
}
