import { messageOf, type Slicer } from "../../base/mod.ts";
import { isBefore, usesTransit } from "../../protocol/mod.ts";
import type { OpenFarSide } from "../far/mod.ts";
import type { FarMembersPart } from "./far_members_part.ts";
import type { GuardSupport } from "../filters/mod.ts";
import type { NetworkSteps } from "../ipsec/mod.ts";
import { type IpsecPart, noteOf } from "./ipsec_part.ts";
import {
  type Endpoints,
  formatOperation,
  type LiveSandbox,
  planSandbox,
  previewSandbox,
  type SandboxApplier,
  type Sandboxes,
  type SandboxFailures,
  type SandboxPlan,
} from "../networks/mod.ts";
import type { DesiredNetwork, KernelPart, Round } from "../round/mod.ts";

/** What a {@linkcode NetworkPart} works with. */
export interface NetworkPartOptions {
  readonly sandboxes: Sandboxes;
  readonly applier: SandboxApplier;
  readonly slicer: Slicer;
  readonly support: GuardSupport;
  readonly ipsec: IpsecPart;
  readonly farMembers: Pick<FarMembersPart, "isRefused">;
  /** For the dry run, which shows a network together with its endpoints. */
  readonly endpoints: Endpoints;
}

/** The sandboxes of this host's networks. */
export class NetworkPart implements KernelPart {
  readonly #options: NetworkPartOptions;
  /** Sandboxes that were as desired when last looked at. */
  readonly #settled = new Set<string>();
  /** The far side with which the sandboxes were last set up. */
  #far: OpenFarSide | null = null;
  #lacksFarFilter = false;

  constructor(options: NetworkPartOptions) {
    this.#options = options;
  }

  readAgain(): void {
    this.#options.sandboxes.readAllAgain();
  }

  poll(): readonly string[] {
    return this.#options.sandboxes.renamed();
  }

  look({ names, isOverAll, full, wanted, desired }: Round): Promise<void> {
    const { sandboxes } = this.#options;
    if (isOverAll) {
      for (const name of full ? sandboxes.list() : sandboxes.names) names.add(name);
      for (const name of wanted.networks.keys()) names.add(name);
    }
    // The namespace of a tunnel that is not wanted is removed here, like a leftover sandbox.
    for (const { namespace } of desired.deviceTunnels ?? []) names.delete(namespace);
    return Promise.resolve();
  }

  async plan(round: Round): Promise<readonly string[]> {
    const { sandboxes, ipsec, endpoints, support } = this.#options;
    const lines: string[] = [];
    for (const name of inOrder(round)) {
      const live = await sandboxes.look(name);
      const network = this.#networkOf(name, round);
      const refusal = network === null ? null : this.#refusalOf(network);
      if (refusal !== null) lines.push(`${name}: refused: ${refusal}`);
      const next = network === null ? () => [] : ipsec.planNetwork(network);
      const planIpsec = () => next().map((line) => `${name}: ${line}`);
      lines.push(...planIpsec());
      const own = round.wanted.endpoints.get(name) ?? [];
      lines.push(...previewSandbox(name, network, own, live, endpoints, support));
      lines.push(...planIpsec());
      this.#releaseForeign(live);
    }
    return lines;
  }

  async apply(round: Round): Promise<void> {
    this.#followFarSide(round);
    for (const name of inOrder(round)) {
      if (round.problems.has(name)) continue;
      if (!round.isNewest()) return;
      await this.#setUp(name, round);
      await this.#options.slicer.pause();
    }
  }

  close(): void {
    this.#options.sandboxes.close();
  }

  /** When the far side or its filter has come, gone or been replaced, so must the devices that are made from it. */
  #followFarSide({ names, wanted, problems }: Round): void {
    const { sandboxes, farMembers } = this.#options;
    if (sandboxes.far.open === this.#far && farMembers.isRefused === this.#lacksFarFilter) return;
    this.#lacksFarFilter = farMembers.isRefused;
    this.#far = sandboxes.far.open;
    for (const [name, { far }] of wanted.networks) {
      if (far === undefined) continue;
      sandboxes.get(name)?.readLinksAgain();
      names.add(name);
      problems.delete(name);
    }
  }

  /** Endpoints in other sites are left out without the far side, and on a plain network without its filter. Both tell why. */
  #networkOf(name: string, { wanted }: Round): DesiredNetwork | null {
    const network = wanted.networks.get(name) ?? null;
    if (network === null) return null;
    const isUnfiltered = usesTransit(network) && this.#options.farMembers.isRefused;
    if (this.#options.sandboxes.far.open !== null && !isUnfiltered) return network;
    const { far: _, ...near } = network;
    return near;
  }

  async #setUp(name: string, round: Round): Promise<void> {
    const network = this.#networkOf(name, round);
    let tried = await this.#trySetUp(name, network, round);
    if (tried.failures.length > 0 && this.#settled.has(name)) {
      // The notification of a recent change may not have arrived yet: look again.
      this.#options.sandboxes.get(name)?.readAgain();
      tried = await this.#trySetUp(name, network, round);
    }
    const { failures, areOfPeers } = tried;
    if (network !== null && failures.length === 0) this.#settled.add(name);
    else this.#settled.delete(name);
    const what = network === null ? `the removal of namespace ${name}` : `network ${network.name}`;
    const subject = { networkId: network?.id ?? null, endpointId: null };
    round.problems.set(name, what, failures, subject);
    if (areOfPeers) round.problems.limitToPeers(name);
  }

  async #trySetUp(
    name: string,
    network: DesiredNetwork | null,
    round: Round,
  ): Promise<SandboxFailures> {
    const { sandboxes, applier, support, ipsec: { ipsec } } = this.#options;
    const endpoints = round.wanted.endpoints.get(name) ?? [];
    let live: LiveSandbox | null = null;
    try {
      live = await sandboxes.look(name);
      const note = noteOf(name, round);
      const isEncrypted = network !== null && network.encryption !== null;
      const steps = isEncrypted ? ipsec.setUp(network, note) : null;
      if (network !== null) {
        const failures = await this.#holdBack(network, live, steps);
        if (failures.length > 0) return { failures };
      }
      const { checked, confirm } = (network && live?.beginPlan(network)) ?? {};
      const plan = planSandbox(network, endpoints, live?.sandbox ?? null, support, checked);
      this.#note(name, plan, round);
      const result = await applier.apply(name, network, live, plan, {
        beforeEntries: () => steps?.afterDevices() ?? Promise.resolve([]),
        beforeEnd: async (port) => port === null ? [] : await ipsec.end(port, note),
      });
      if (result.failures.length === 0) confirm?.();
      return result;
    } catch (error) {
      live?.readAgain();
      return { failures: [messageOf(error)] };
    } finally {
      this.#releaseForeign(live);
    }
  }

  /**
   * Keeps a network off its VXLAN device while the kernel cannot guard it and no operator has allowed that.
   * An encrypted network is also kept off while the host's settings let packets bypass the policies that
   * block its port. These policies are installed before anything else is done to it.
   *
   * @param live the sandbox, just read; null when there is none
   * @param steps the IPsec side of an encrypted network; null for a plain one
   * @returns why the network cannot be up; empty when it can
   */
  async #holdBack(
    network: DesiredNetwork,
    live: LiveSandbox | null,
    steps: NetworkSteps | null,
  ): Promise<readonly string[]> {
    const { applier, support, ipsec: { ipsec } } = this.#options;
    // The network may be as it should be, so it is left alone.
    if (steps !== null && ipsec.fault !== null) return [ipsec.fault];
    const refusal = this.#refusalOf(network);
    if (refusal !== null && steps !== null) ipsec.noteDown(network.id);
    const failures = refusal === null ? await steps?.beforeDevices() ?? [] : [refusal];
    // In the first steps of a switchover, only the plain devices send. A fault of IPsec holds up the step, and not the traffic.
    const staysUp = isBefore(network.switchover?.step, "test") && support.refusal(network) === null;
    if (failures.length > 0 && live !== null && !staysUp) await applier.cutOff(live);
    return failures;
  }

  /** Why a network cannot be on this host now; null when it can. */
  #refusalOf(network: DesiredNetwork): string | null {
    const { support, ipsec: { ipsec } } = this.#options;
    return support.refusal(network) ??
      (network.encryption === null ? null : ipsec.refusal(network));
  }

  #note(name: string, plan: SandboxPlan, round: Round): void {
    const operations = [...plan.removals, ...plan.devices, ...plan.entries];
    const repairs = this.#settled.has(name) ? operations.map(formatOperation) : [];
    round.note(name, operations.length, repairs);
  }

  #releaseForeign(live: LiveSandbox | null): void {
    const { sandboxes } = this.#options;
    if (live === null || sandboxes.get(live.name) !== live) return;
    if (sandboxes.owner(live) === null) sandboxes.release(live);
  }
}

/** Sandboxes to remove come first: they may hold a VNI or an interface name that a new one needs. */
function inOrder({ names, wanted: { networks } }: Round): readonly string[] {
  const isLast = (name: string) => networks.has(name);
  return [...[...names].filter((name) => !isLast(name)), ...[...names].filter(isLast)];
}
