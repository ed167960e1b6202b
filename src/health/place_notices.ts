import type { NodeView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";
import { listed } from "./wording.ts";

/** A warning for a host that does not know yet that addresses of its workloads have gone to others. */
export function contestedNotices({ hostname, contestedAddresses }: NodeView): Notice[] {
  return contestedAddresses === undefined ? [] : [{
    subject: "workloads",
    tone: "warn",
    title: `${hostname} may still use ${listed(contestedAddresses)}`,
    text:
      `Each such address has gone to a workload of a different host, and ${hostname} has not confirmed that. ` +
      "If it runs offline, hosts that are offline with it reach the earlier workload there. " +
      "The warning ends when it reaches the leader, or is removed.",
  }];
}
