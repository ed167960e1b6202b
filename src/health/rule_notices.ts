import type { Notice, Observation } from "./notice.ts";

/** One notice for each network whose rules have no effect, or that is closed without any. */
export function* ruleNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, ruleCount = 0, defaultAction = "allow" } of networks) {
    if (ruleCount > 0 && defaultAction === "allow") {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `${name} has rules, but is open`,
        text:
          "Everything on it reaches everything. First count what the rules would refuse, and then close it with `--default deny`.",
        command: `agent network update ${name} --default count`,
      };
    }
    if (ruleCount === 0 && defaultAction === "deny") {
      yield {
        subject: "workloads",
        tone: "warn",
        title: `${name} is closed, and has no rule`,
        text: "None of its workloads reaches another. See what they have tried, and allow it.",
        command: `agent rule ls ${name}`,
      };
    }
  }
}
