import type { FaultRows } from "./row.ts";

/** Faults of services and their replicas. */
export const SERVICE_FAULTS = {
  "virtual-ips-unavailable": {
    notice: ({ host, reason, ssh }) => ({
      subject: "kernel",
      tone: "warn",
      title: `The kernel on ${host} does not support virtual IPs`,
      text: "The host's workloads resolve a service to its replicas' addresses instead, and " +
        `replicas on this host cannot be reached through a published port. Details: ${reason}`,
      command: `${ssh}modprobe -a nft_ct nft_nat nft_chain_nat nft_hash`,
    }),
  },
  "service-retry-unavailable": {
    notice: ({ host }) => ({
      subject: "kernel",
      tone: "warn",
      title: `On ${host}, connections to a dead replica do not fail over`,
      text: "These connections fail until the replica is detected as dead. " +
        "Boot a kernel with CONFIG_NF_CONNTRACK_TIMEOUT.",
    }),
  },
  "replica-failing": {
    notice: ({ host, subject, reason }) => ({
      subject: "workloads",
      tone: "warn",
      title: `The replica ${subject} on ${host} is not ready`,
      text: `${reason}. It gets no new connections while another replica is ready. Check its ` +
        "log, or restart it.",
    }),
  },
} satisfies Partial<FaultRows>;
