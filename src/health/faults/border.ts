import type { FaultRows } from "./row.ts";

/** Workloads that get round the border of their network. */
export const BORDER_FAULTS = {
  "egress-undone": {
    notice: ({ host, subject, network, other }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${subject} on ${host} has the egress that ${network} denies`,
      text:
        `The workload is also on ${other}, and a workload has the egress that any of its networks allows. Take it off ${other}, or deny egress there too.`,
      command: `agent network update ${other} --egress deny`,
    }),
  },
  "border-bypassed": {
    notice: ({ host, subject, link }) => ({
      subject: "workloads",
      tone: "warn",
      title: `${subject} on ${host} has a way round the border of its network`,
      text:
        `No rule judges what passes its interface ${link}. For a bridge of Docker, run \`agent network update NETWORK --bridges guard\`, best after some time with --egress count. Else take it off that network.`,
    }),
  },
} satisfies Partial<FaultRows>;
