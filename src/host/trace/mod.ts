/**
 * A host's part of `agent trace`: it watches namespaces, sends probes, and tells what became of them.
 *
 * Each watched namespace gets a table of nftables that has the kernel trace the probe, and accepts everything. The kernel then
 * names each rule that the probe meets, also those of other programs. `protocol/trace` judges what was seen.
 *
 * Contract:
 * - Nothing is in the kernel, open or scheduled while no trace runs.
 * - A table belongs to its socket, so it goes with a killed agent. Before Linux 5.13, the next agent deletes it.
 * - A probe is sent inside its workload, and passes all that the workload's packets pass.
 * - No payload of a packet leaves this folder. Of a workload's files and DNS answers, only addresses do.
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
