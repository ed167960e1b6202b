import type { FaultRows } from "./row.ts";

/** Workloads that get round the border of their network. */
export const BORDER_FAULTS = {
  "egress-undone": {
    notice: ({ host, subject, network, other }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${subject} on ${host} has egress although ${network} denies it`,
      text: `The workload is also on ${other}, and egress is allowed if any of its networks ` +
        `allows it. Disconnect it from ${other}, or deny egress there too.`,
      command: `agent network update ${other} --egress deny`,
    }),
  },
  "border-bypassed": {
    notice: ({ host, subject, link }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${subject} on ${host} can bypass its network's border rules`,
      text: `No rules apply to traffic on its interface ${link}. For a Docker bridge, run ` +
        "`agent network update NETWORK --bridges guard`, ideally after a trial period with " +
        "--egress count. Otherwise, disconnect the workload from that interface's network.",
    }),
  },
} satisfies Partial<FaultRows>;
