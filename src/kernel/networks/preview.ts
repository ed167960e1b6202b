import type { GuardSupport } from "../filters/mod.ts";
import type { DesiredEndpoint, DesiredNetwork } from "../round/mod.ts";
import type { Endpoints } from "./endpoints.ts";
import type { LiveSandbox } from "./live_sandbox.ts";
import { formatOperation } from "./operation.ts";
import { planSandbox } from "./plan.ts";

/**
 * What a round would do for one sandbox and its endpoints, as text.
 *
 * @param network as it can be on this host; null when it should not be there
 * @param live the sandbox, just read; null when there is none
 */
export function previewSandbox(
  name: string,
  network: DesiredNetwork | null,
  endpoints: readonly DesiredEndpoint[],
  live: LiveSandbox | null,
  states: Endpoints,
  support: GuardSupport,
): readonly string[] {
  const plan = planSandbox(network, endpoints, live?.sandbox ?? null, support);
  const operations = [...plan.removals, ...plan.devices, ...plan.entries];
  const refusals = plan.refusal === null ? [] : [plan.refusal];
  const { bridge } = plan;
  for (const endpoint of endpoints) {
    if (bridge === null) break;
    const own = states.preview(endpoint, live, bridge);
    if (own.kind === "attached") operations.push(...own.operations);
    if (own.kind === "refused") refusals.push(own.reason);
  }
  return [
    ...operations.map((operation) => `${name}: ${formatOperation(operation)}`),
    ...refusals.map((refusal) => `${name}: refused: ${refusal}`),
  ];
}
