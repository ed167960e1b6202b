import type { Id, Slicer } from "../../base/mod.ts";
import { setLink } from "../../lib/netlink/mod.ts";
import type { BurstLimit, Host } from "../access/mod.ts";
import type { GuardSupport } from "../filters/mod.ts";
import { type DesiredNetwork, DETOUR_DEVICES, networkAlias, OWN_DEVICES } from "../round/mod.ts";
import { type ApplyContext, applyOperations } from "./apply.ts";
import type { LiveSandbox } from "./live_sandbox.ts";
import { linkNamed } from "./model.ts";
import type { Operation } from "./operation.ts";
import { encryptedPort, type SandboxPlan, SETTING_NAMES, SETTINGS } from "./plan.ts";
import type { Sandboxes } from "./sandboxes.ts";

/** Work on the host between the steps of a sandbox. Each function returns the reasons why it failed. */
export interface Gate {
  /** Before there are entries for peers. */
  readonly beforeEntries: () => Promise<readonly string[]>;
  /** After the entries for peers are gone, before the device goes. `port`: null for a plain network. */
  readonly beforeEnd: (port: number | null) => Promise<readonly string[]>;
}

/** Why a sandbox is not as it should be. */
export interface SandboxFailures {
  /** Empty when it is. */
  readonly failures: readonly string[];
  /** Only SAs, policies or entries of peers are missing. Packets for these peers are dropped, and the rest works. */
  readonly areOfPeers?: true;
}

/** Applies the plan of a sandbox, including its creation and its removal. */
export class SandboxApplier {
  readonly #host: Host;
  readonly #sandboxes: Sandboxes;
  readonly #slicer: Slicer;
  readonly #support: Pick<GuardSupport, "lacks">;
  readonly #bursts: BurstLimit;

  constructor(
    host: Host,
    sandboxes: Sandboxes,
    slicer: Slicer,
    support: Pick<GuardSupport, "lacks">,
    bursts: BurstLimit,
  ) {
    this.#bursts = bursts;
    this.#support = support;
    this.#host = host;
    this.#sandboxes = sandboxes;
    this.#slicer = slicer;
  }

  /** What operations on this network's sandbox need. */
  context(network: DesiredNetwork): ApplyContext {
    return { ...this.#anyContext, alias: networkAlias(network.id), port: network.port };
  }

  /**
   * @param found the sandbox that the plan was made for
   * @returns why it is not as it should be; a failed step ends the work, unless it is about peers
   */
  async apply(
    name: string,
    network: DesiredNetwork | null,
    found: LiveSandbox | null,
    plan: SandboxPlan,
    gate: Gate,
  ): Promise<SandboxFailures> {
    if (plan.refusal !== null) return { failures: [plan.refusal] };
    const ends = plan.removals.some(({ kind }) => kind === "remove-sandbox");
    if (ends && found !== null) {
      const failures = await this.#end(found, plan.removals, gate);
      if (failures.length > 0) return { failures };
    }
    if (network === null) return { failures: [] };
    const live = ends || found === null ? this.#make(name, network.id) : found;
    for (const step of [ends ? [] : plan.removals, plan.devices]) {
      const failures = await this.#do(network, live, step);
      if (failures.length > 0) return { failures };
    }
    // The port of an encrypted network is blocked by now, so an entry without an SA lets nothing out.
    const failures = [
      ...await gate.beforeEntries(),
      ...await this.#do(network, live, plan.entries),
    ];
    return { failures, areOfPeers: true };
  }

  /**
   * Takes the VXLAN devices of a network off its bridge, so that no frame of a workload leaves or comes in by
   * them. A device stays up, because it holds the UDP socket of an encrypted network. Without the socket, the
   * kernel answers decrypted packets with ICMP errors that quote them, and these leave in the clear where no
   * policy blocks them. A sandbox that is not ours is left alone.
   */
  async cutOff(live: LiveSandbox): Promise<void> {
    if (this.#sandboxes.owner(live) === null) return;
    const requests = [OWN_DEVICES, DETOUR_DEVICES].flatMap(({ near, far }) => [near, far]).flatMap(
      ({ name }) => {
        const link = linkNamed(live.sandbox.links, name);
        return link === null || link.master === null ? [] : [setLink(link.index, { master: null })];
      },
    );
    if (requests.length === 0) return;
    await this.#slicer.offThread(async () => {
      for (const error of await live.connection.batchOffThread(requests)) {
        if (error !== null && error.code !== "ENODEV") throw error;
      }
    });
    live.readAgain();
    await live.look(this.#sandboxes.hostNamespace, () => this.#slicer.pause());
  }

  async #end(
    found: LiveSandbox,
    removals: readonly Operation[],
    gate: Gate,
  ): Promise<readonly string[]> {
    const entries = removals.filter(({ kind }) => kind === "delete-vxlan-entry");
    const context = { ...this.#anyContext, alias: "", port: encryptedPort(found.sandbox) ?? 0 };
    const failures = [
      ...await applyOperations(context, found, entries),
      ...await gate.beforeEnd(encryptedPort(found.sandbox)),
    ];
    if (failures.length === 0) await this.#sandboxes.remove(found);
    return failures;
  }

  async #do(
    network: DesiredNetwork,
    live: LiveSandbox,
    step: readonly Operation[],
  ): Promise<readonly string[]> {
    const operations = step.filter(({ kind }) =>
      kind !== "make-sandbox" && kind !== "remove-sandbox"
    );
    const failures = await applyOperations(this.context(network), live, operations);
    await live.look(this.#sandboxes.hostNamespace, () => this.#slicer.pause());
    return failures;
  }

  get #anyContext(): Omit<ApplyContext, "alias" | "port"> {
    const { hostNamespace, hostConnection, far } = this.#sandboxes;
    return {
      host: this.#host,
      hostNamespace,
      hostConnection,
      far,
      slicer: this.#slicer,
      support: this.#support,
      bursts: this.#bursts,
    };
  }

  /** Makes an empty sandbox. If the agent is killed here, the next round sets what is missing. */
  #make(name: string, networkId: Id): LiveSandbox {
    const live = this.#sandboxes.make(name, networkId);
    const settings = this.#host.readSysctls(live.namespace, SETTING_NAMES);
    for (const [setting, value] of SETTINGS) {
      if (settings.has(setting)) this.#host.writeSysctl(live.namespace, setting, value);
    }
    return live;
  }
}
