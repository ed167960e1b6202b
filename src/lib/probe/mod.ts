/**
 * Finds out where an address leads, before the cluster relies on it. Every probe ends within a few seconds.
 *
 * ```ts
 * import { lookUp } from "./mod.ts";
 *
 * await lookUp("192.0.2.1"); // ["192.0.2.1"]
 * ```
 *
 * @module
 */
export { answerToProbe, probeAddress } from "./address_probe.ts";
export {
  knock,
  leadsHere,
  lookUp,
  showMark,
  type ShownMark,
  type Whither,
  whither,
} from "./public_probe.ts";
export {
  type ProbeSockets,
  type TransportEnd,
  TransportProbes,
  type TransportProbesOptions,
} from "./transport_probes.ts";
