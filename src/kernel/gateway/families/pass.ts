import { type Id, messageOf } from "../../../base/mod.ts";
import { applySteps, formatStep, type Host } from "../../access/mod.ts";
import { askerOf, type DesiredGateway, isNeeded } from "../desired.ts";
import { look, type LookOptions } from "../look.ts";
import type { ObservedGateway } from "../observed.ts";
import {
  endStaleFlows,
  type GatewayContext,
  type GatewayPlan,
  type GatewayStep,
} from "../steps.ts";
import { planGateway, planRemoval } from "../plan.ts";
import { SettledWorkloads } from "../settled_workloads.ts";
import { planIpv6Removal } from "./plan_ipv6.ts";

/** Why something of the gateway is not as it should be. */
export interface GatewayProblem {
  /** The endpoint that lacks it; null: all that need the gateway. */
  readonly endpointId: Id | null;
  /** For a person, with the kernel's own words. */
  readonly reason: string;
}

/** What came of a pass. */
export interface PassResult {
  /** Whether the steps that all workloads need were done. */
  readonly hasCommon: boolean;
  readonly problems: readonly GatewayProblem[];
}

/** What a {@linkcode Pass} works with. */
export type PassOptions = GatewayContext & Pick<LookOptions, "hostNamespace"> & {
  readonly host: Host;
};

/** Looks, plans and applies in one family. The pass of IPv4 comes first, so it makes the namespace and all links. */
export class Pass {
  readonly settled: SettledWorkloads = new SettledWorkloads();
  readonly options: PassOptions;
  /** Ifindexes of the workloads' links that its last plan was about. */
  planned: readonly number[] = [];
  /** Whether rules may have changed without the end of their flows: in an earlier agent, or in a pass that failed. */
  #mayHaveStaleFlows = true;

  constructor(options: PassOptions) {
    this.options = options;
  }

  /** Does nothing when all is right. */
  async apply(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
    onDone: (line: string) => void,
  ): Promise<PassResult> {
    const run = (steps: readonly GatewayStep[]) =>
      applySteps<GatewayContext>(
        steps,
        this.options,
        (step) => formatStep(step).slice(0, 1).forEach(onDone),
      );
    // No port of either family works without the pass of IPv4.
    const needing = desired.workloads.flatMap(({ ports }) =>
      ports.find((port) => desired.family !== 6 || askerOf(port) !== null)?.endpointId ?? []
    );
    const failed = (reason: string) => ({
      hasCommon: false,
      problems: [null, ...needing].map((endpointId) => ({ endpointId, reason })),
    });
    try {
      return await this.#withPlan(desired, underlays, async (plan, observed) => {
        const { common, workloads, tunnels } = plan;
        const sweeps = this.#mayHaveStaleFlows && observed.gateway !== null && isNeeded(desired);
        this.#mayHaveStaleFlows = true;
        const failure = await run(common);
        if (failure !== null) return failed(failure);
        const problems: GatewayProblem[] = [];
        for (const [endpointId, steps] of workloads) {
          const reason = await run(steps);
          if (reason !== null) problems.push({ endpointId, reason });
        }
        for (const steps of tunnels) {
          const reason = await run(steps);
          if (reason !== null) problems.push({ endpointId: null, reason });
        }
        const sweep = sweeps ? [endStaleFlows(desired, observed)] : [];
        const reason = await applySteps<GatewayContext>(sweep, this.options, () => {});
        if (reason !== null) problems.push({ endpointId: null, reason });
        this.#mayHaveStaleFlows = reason !== null;
        return { hasCommon: true, problems };
      });
    } catch (error) {
      return failed(messageOf(error));
    }
  }

  /** What {@linkcode apply} would do, one line for each change. */
  preview(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
  ): Promise<readonly string[]> {
    return this.#withPlan(
      desired,
      underlays,
      ({ common, workloads, tunnels }) =>
        Promise.resolve([common, ...workloads.values(), ...tunnels].flat().flatMap(formatStep)),
    );
  }

  /** Looks, plans, and runs `work` while the workloads' namespaces are open. */
  async #withPlan<Result>(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
    work: (plan: GatewayPlan, observed: ObservedGateway) => Promise<Result>,
  ): Promise<Result> {
    try {
      const observed = await look(desired, {
        ...this.options,
        settledWorkloads: this.settled,
        underlays,
      });
      const planEnd = desired.family === 6 ? planIpv6Removal : planRemoval;
      const plan = isNeeded(desired) ? planGateway(desired, observed) : planEnd(observed);
      this.settled.end(observed, plan);
      this.planned = [...plan.ports.values()];
      return await work(plan, observed);
    } finally {
      this.options.namespaces.endPass();
    }
  }
}
