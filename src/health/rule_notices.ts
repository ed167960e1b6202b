import type { Notice, Observation } from "./notice.ts";

/** One notice for each network whose rules have no effect. */
export function* ruleNotices({ networks = [] }: Observation): Iterable<Notice> {
  for (const { name, ruleCount, defaultAction = "allow" } of networks) {
    if (ruleCount === undefined || defaultAction !== "allow") continue;
    yield {
      subject: "workloads",
      tone: "warn",
      title: `${name} has rules, but is open`,
      text:
        "Everything on it reaches everything. First count what the rules would refuse, and then close it with `--default deny`.",
      command: `agent network update ${name} --default count`,
    };
  }
}
