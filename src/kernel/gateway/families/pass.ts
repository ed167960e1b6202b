import { type Id, messageOf } from "../../../base/mod.ts";
import { type ApplyOptions, applySteps } from "../apply.ts";
import { askerOf, type DesiredGateway, isNeeded } from "../desired.ts";
import { look, type LookOptions } from "../look.ts";
import { type GatewayPlan, planGateway, planRemoval } from "../plan.ts";
import { SettledWorkloads } from "../settled_workloads.ts";
import { formatStep } from "../step.ts";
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

/** Looks, plans and applies in one family. The pass of IPv4 comes first, so it makes the namespace and all links. */
export class Pass {
  readonly settled: SettledWorkloads = new SettledWorkloads();
  readonly options: Omit<ApplyOptions, "onDone">;
  /** Ifindexes of the workloads' links that its last plan was about. */
  planned: readonly number[] = [];

  constructor(options: Omit<ApplyOptions, "onDone">) {
    this.options = options;
  }

  /** Does nothing when all is right. */
  async apply(
    desired: DesiredGateway,
    underlays: LookOptions["underlays"],
    onDone: (line: string) => void,
  ): Promise<PassResult> {
    const options = { ...this.options, onDone };
    // No port of either family works without the pass of IPv4.
    const needing = desired.workloads.flatMap(({ ports }) =>
      ports.find((port) => desired.family !== 6 || askerOf(port) !== null)?.endpointId ?? []
    );
    const failed = (reason: string) => ({
      hasCommon: false,
      problems: [null, ...needing].map((endpointId) => ({ endpointId, reason })),
    });
    try {
      return await this.#withPlan(desired, underlays, async ({ common, workloads, tunnels }) => {
        const failure = await applySteps(common, options);
        if (failure !== null) return failed(failure);
        const problems: GatewayProblem[] = [];
        for (const [endpointId, steps] of workloads) {
          const reason = await applySteps(steps, options);
          if (reason !== null) problems.push({ endpointId, reason });
        }
        for (const steps of tunnels) {
          const reason = await applySteps(steps, options);
          if (reason !== null) problems.push({ endpointId: null, reason });
        }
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
    work: (plan: GatewayPlan) => Promise<Result>,
  ): Promise<Result> {
    try {
      const found = await look(desired, {
        ...this.options,
        settledWorkloads: this.settled,
        underlays,
      });
      const planEnd = desired.family === 6 ? planIpv6Removal : planRemoval;
      const plan = isNeeded(desired) ? planGateway(desired, found) : planEnd(found);
      this.settled.end(found, plan);
      this.planned = [...plan.ports.values()];
      return await work(plan);
    } finally {
      this.options.places.closeWorkloads();
    }
  }
}
