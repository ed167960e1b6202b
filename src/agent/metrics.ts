import { observeSocket } from "../clients/cli/mod.ts";
import { formatMetrics, type Measurements, measureTraffic } from "../host/metrics/mod.ts";
import { type Host, readTraffic } from "../kernel/mod.ts";
import { systemClock } from "../lib/sys/mod.ts";
import type { Attachment, HostStatus, Projection } from "../model/mod.ts";

/** What the running agent knows at one moment. */
export interface MetricsInput
  extends Pick<Measurements, "reconciler" | "refusedFrames" | "limitedConnections" | "api"> {
  readonly machine: Host;
  readonly status: HostStatus;
  readonly attachments: readonly Attachment[];
  readonly projection: Projection | null;
  /** Directory of the agent's socket. */
  readonly runDir: string;
}

/** Measures the rest, and returns all metrics as text. */
export async function measure(input: MetricsInput): Promise<string> {
  const { status: host, attachments, reconciler, refusedFrames, limitedConnections, api } = input;
  // The leader looks at the cluster as `agent doctor` does, so both count the same notices.
  const cluster = host.manager?.role === "leader" ? await observeSocket(input.runDir) : {};
  const read = (name: string) => readTraffic(input.machine, name);
  const { user, system } = process.cpuUsage();
  return formatMetrics({
    observation: { ...cluster, nowMs: systemClock.nowMs(), host, attachments },
    traffic: await measureTraffic(input.projection, read, systemClock),
    reconciler,
    refusedFrames,
    limitedConnections,
    api,
    process: {
      cpuSeconds: (user + system) / 1e6,
      residentBytes: Deno.memoryUsage().rss,
      startedAtMs: Math.round(performance.timeOrigin),
    },
  });
}
