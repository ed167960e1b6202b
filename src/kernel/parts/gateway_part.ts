import type { Id } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import type { BorderPart } from "../border/mod.ts";
import type { HostGateway } from "../gateway/mod.ts";
import {
  ALL_WORKLOADS,
  type AuditTurn,
  type KernelPart,
  type ReconcileResult,
  type Round,
} from "../round/mod.ts";

/** The way out of workloads, and their published ports. */
export class GatewayPart implements KernelPart {
  readonly #gateway: HostGateway;
  readonly #border: Pick<BorderPart, "aroundGateway">;
  /** The endpoints that had a problem in the last round. */
  #failing: ReadonlySet<Id | null> = new Set();

  constructor(gateway: HostGateway, border: Pick<BorderPart, "aroundGateway">) {
    this.#border = border;
    this.#gateway = gateway;
  }

  get hasWork(): boolean {
    return this.#gateway.hasWork;
  }

  readAgain(turn: AuditTurn): void {
    this.#gateway.readAgain(turn === ALL_WORKLOADS ? undefined : turn);
  }

  poll(): readonly string[] {
    this.#gateway.poll();
    return [];
  }

  look({ desired }: Round): Promise<void> {
    this.#gateway.look(desired.gateway);
    return Promise.resolve();
  }

  plan({ desired }: Round): Promise<readonly string[]> {
    return this.#gateway.preview(desired.gateway);
  }

  /** After the workloads' own interfaces, whose addresses the routes need. */
  async apply(round: Round): Promise<void> {
    const { desired: { endpoints }, problems } = round;
    const { done, wasRight, problems: found } = await this.#border.aroundGateway(
      round,
      (gateway) => this.#gateway.apply(gateway),
    );
    round.note("gateway", done.length, wasRight ? done : []);
    const reasonsOf = (id: Id | null) =>
      found.filter(({ endpointId }) => endpointId === id).map(({ reason }) => reason);
    problems.set("gateway", "the gateway of this host", reasonsOf(null));
    const before = this.#failing;
    this.#failing = new Set(found.map(({ endpointId }) => endpointId));
    for (const { id: endpointId, networkId, ip } of endpoints) {
      if (!this.#failing.has(endpointId) && !before.has(endpointId)) continue;
      const subject = { networkId, endpointId };
      const what = `external connectivity for ${ip}`;
      problems.set(`gateway ${endpointId}`, what, reasonsOf(endpointId), subject);
    }
  }

  status(): Pick<ReconcileResult, "gateway"> {
    return { gateway: this.#gateway.support };
  }

  faults(): readonly KnownFault[] {
    return faultIf("port-unpublished", this.#gateway.unpublished);
  }

  close(): void {
    this.#gateway.close();
  }
}
