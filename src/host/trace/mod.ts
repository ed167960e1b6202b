/**
 * The host's part of `agent trace`: it watches namespaces, sends probes, and reports what happened to them. Start with
 * `tracer.ts`.
 *
 * Each watched namespace gets an nftables table that enables tracing for the probe and accepts everything. The kernel
 * then reports every rule that the probe meets, including other programs' rules. `protocol/trace` interprets the
 * results.
 *
 * Guarantees:
 * - While no trace is running, there are no tables, sockets or timers.
 * - A table is owned by its socket, so it disappears if the agent is killed. Before Linux 5.13, the next agent deletes
 *   it.
 * - A probe is sent from inside its workload, and takes the same path as the workload's packets.
 * - No packet payload leaves this folder. Only addresses are taken from a workload's files and DNS responses.
 *
 * ```ts
 * import { Tracer, type TracerOptions } from "./mod.ts";
 *
 * async function example(options: TracerOptions) {
 *   const tracer = new Tracer(options);
 *   const { summary } = await tracer.traceAlone({ from: "web", to: "db", port: 5432 });
 *   await tracer.close();
 *   return summary;
 * }
 * ```
 *
 * @module
 */
export { Tracer, type TracerOptions } from "./tracer.ts";
