import type { NodeView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";
import { listed } from "./wording.ts";

/** A warning for a host that does not know yet that addresses of its workloads have gone to others. */
export function contestedNotices({ hostname, contestedAddresses }: NodeView): Notice[] {
  return contestedAddresses === undefined ? [] : [{
    subject: "workloads",
    tone: "warn",
    title: `${hostname} may still use ${listed(contestedAddresses)}`,
    text: `These addresses were reassigned to workloads on other hosts, and ${hostname} has not ` +
      "confirmed the change. If it is running offline, its offline peers still reach the old " +
      "workloads. This warning clears when the host reconnects to the leader or is removed.",
  }];
}
