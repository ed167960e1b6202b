/**
 * Tests which machine an address leads to, before the cluster relies on it. Every probe finishes within a few seconds.
 * Start with `address_probe.ts`.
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
  type ProbeChannel,
  type ProbeListener,
  type ProbeSockets,
  type TransportEnd,
  TransportProbes,
  type TransportProbesOptions,
} from "./transport_probes.ts";
