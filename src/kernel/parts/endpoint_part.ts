import { type Id, messageOf, type Slicer } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { hasGvisor, type Host } from "../access/mod.ts";
import type { HostTable } from "../filters/mod.ts";
import {
  type AuditTurn,
  BRIDGE,
  type Desired,
  type DesiredEndpoint,
  type KernelPart,
  portName,
  type ReconcileResult,
  type Round,
  sandboxName,
} from "../round/mod.ts";
import {
  deviceOf,
  type EndpointKind,
  type EndpointReport,
  type Endpoints,
  formatOperation,
  linkNamed,
  type SandboxApplier,
  type Sandboxes,
} from "../networks/mod.ts";

/** What an {@linkcode EndpointPart} works with. */
export interface EndpointPartOptions {
  readonly host: Host;
  readonly sandboxes: Sandboxes;
  readonly applier: SandboxApplier;
  readonly slicer: Slicer;
  readonly endpoints: Endpoints;
  /** The host's filters. */
  readonly tables: readonly Pick<HostTable, "refusal">[];
  /** Has the next round look at a sandbox. */
  readonly expect: (name: string) => void;
}

/** The interfaces of this host's workloads. */
export class EndpointPart implements KernelPart {
  readonly #options: EndpointPartOptions;
  /** By endpoint, the containers whose address the agent has restored although a sandbox may have it. */
  readonly #contested = new Map<Id, KnownFault>();

  constructor(options: EndpointPartOptions) {
    this.#options = options;
  }

  readAgain(turn: AuditTurn): void {
    this.#options.endpoints.readAgain(turn);
  }

  /** Finds paths of workloads that have appeared. */
  poll(desired: Desired): readonly string[] {
    const { host, endpoints } = this.#options;
    const absent = desired.endpoints.filter(({ id, target }) => {
      const kind = target.kind === "path" ? endpoints.kindOf(id) : null;
      return kind === "waiting" || kind === "gone";
    });
    return absent.flatMap(({ target, networkId }) => {
      const namespace = target.kind === "path" ? host.openTarget(target) : null;
      namespace?.close();
      const network = namespace && desired.networks.find(({ id }) => id === networkId);
      return network ? sandboxName(network.name) : [];
    });
  }

  /** In the order in which they were requested, across all networks: the first becomes `eth0`. */
  async apply(round: Round): Promise<void> {
    const { desired, names, problems, isOverAll } = round;
    const { sandboxes, endpoints, slicer } = this.#options;
    const places = new Map(desired.networks.map(({ id, name }) => [id, sandboxName(name)]));
    for (const endpoint of desired.endpoints) {
      const name = places.get(endpoint.networkId);
      if (name === undefined || !names.has(name) || problems.has(endpoint.id)) continue;
      if (!round.isNewest()) return;
      const live = sandboxes.get(name);
      if (live !== null && endpoints.isSettled(endpoint, live.sandbox)) continue;
      await this.#attach(name, endpoint, round);
      await slicer.pause();
    }
    if (isOverAll) endpoints.keepOnly(desired.endpoints);
    for (const id of this.#contested.keys()) {
      if (!desired.endpoints.some((one) => one.id === id)) this.#contested.delete(id);
    }
  }

  faults(): readonly KnownFault[] {
    return [...this.#contested.values()];
  }

  status(desired: Desired): Pick<ReconcileResult, "attached" | "waiting" | "gone"> {
    const ofKind = (kind: EndpointKind) =>
      desired.endpoints.map(({ id }) => id).filter((id) =>
        this.#options.endpoints.kindOf(id) === kind
      );
    return { attached: ofKind("attached"), waiting: ofKind("waiting"), gone: ofKind("gone") };
  }

  endRound(): void {
    this.#options.endpoints.endRound();
  }

  async #attach(name: string, endpoint: DesiredEndpoint, round: Round): Promise<void> {
    const { sandboxes, applier, endpoints, tables, expect } = this.#options;
    const { problems } = round;
    const network = round.wanted.networks.get(name);
    const live = sandboxes.get(name);
    const bridge = live === null ? null : linkNamed(live.sandbox.links, BRIDGE);
    if (network === undefined || live === null || bridge === null || problems.isDown(name)) {
      // The problem of its network is reported already.
      return endpoints.noteUnusable(endpoint, live);
    }
    const { id, networkId, ip } = endpoint;
    const what = `endpoint ${ip} of network ${network.name}`;
    let failures: readonly string[] = tables.flatMap((one) => one.refusal(endpoint, network) ?? []);
    // A workload keeps an interface that it has. The host's own is deleted, and must not be made again.
    const isHost = endpoint.target.kind === "host";
    if (failures.length > 0 && (isHost || linkNamed(live.sandbox.links, portName(id)) === null)) {
      endpoints.noteUnusable(endpoint, live);
      return problems.set(id, what, failures, { networkId, endpointId: id });
    }
    try {
      const context = applier.context(network);
      const done = await endpoints.round(context, live, deviceOf(bridge), endpoint);
      if (this.#isContested(endpoint, done)) {
        const [subject, values] = [endpoint.name ?? ip, { network: network.name }];
        this.#contested.set(id, { code: "address-restored", subject, arguments: values });
      }
      const { operations } = done;
      round.note(name, operations.length, done.wasAttached ? operations.map(formatOperation) : []);
      failures = done.failures;
      if (done.wasAttached && failures.length > 0) {
        // A notification may not have arrived yet, and the sandbox may need a repair first.
        live.readAgain();
        return expect(name);
      }
    } catch (error) {
      failures = [messageOf(error)];
    }
    problems.set(id, what, failures, { networkId, endpointId: id });
  }

  #isContested(
    { isContainer, isSandboxed, target }: DesiredEndpoint,
    { operations, wasAttached }: EndpointReport,
  ): boolean {
    if (!isContainer || isSandboxed || target.kind === "handover") return false;
    if (operations.some(({ kind }) => kind === "add-address")) return true;
    if (wasAttached || operations.some(({ kind }) => kind === "attach")) return false;
    // An earlier process may have restored the address.
    const namespace = this.#options.host.openTarget(target);
    try {
      return namespace !== null && hasGvisor(this.#options.host, namespace);
    } finally {
      namespace?.close();
    }
  }
}
