import { messageOf, present, type Slicer } from "../../base/mod.ts";
import {
  type Connection,
  createLink,
  NetlinkError,
  type Request,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";
import {
  createOwned,
  deleteOwnLinks,
  findRangeEnd,
  hasName,
  type Host,
  readMark,
} from "../access/mod.ts";
import type { FarSide, OpenFarSide } from "./far_side.ts";
import { farTable } from "./guards.ts";
import { LiveFar } from "./live_far.ts";
import { FAR_MARK, FAR_NAMESPACE } from "./names.ts";
import { type DesiredCarrier, type FarPlan, type FarStep, formatFarStep, planFar } from "./plan.ts";

/** What a {@linkcode FarNamespace} works with. */
export interface FarNamespaceOptions {
  /** The machine. */
  readonly host: Host;
  /** rtnetlink in the host's namespace. */
  readonly connection: Connection;
  /** Cuts a round into short slices. */
  readonly slicer: Slicer;
  /** Called when a change in the kernel makes a round necessary. */
  readonly onNews: () => void;
  /** Names the programs that have a UDP port of the host. */
  readonly describeHolder: (port: number) => string;
}

/** Makes, repairs and removes `agent_far` with its guards and its carrier. It opens nothing while there is none. */
export class FarNamespace implements FarSide {
  readonly #options: FarNamespaceOptions;
  #live: LiveFar | null = null;
  /** Whether both guards were found or made, and no repair of them has failed since. */
  #isGuarded = false;

  /** Does nothing before {@linkcode find}. */
  constructor(options: FarNamespaceOptions) {
    this.#options = options;
  }

  /** Null while the namespace does not exist, or lacks a guard that cannot be repaired. */
  get open(): OpenFarSide | null {
    return this.#isGuarded ? this.#live : null;
  }

  /** The namespace, guarded or not; null when none was found. */
  get found(): OpenFarSide | null {
    return this.#live;
  }

  /** Whether the open namespace may have changed since the last plan. */
  get isStale(): boolean {
    return this.#live?.isStale ?? false;
  }

  /** Whether the open namespace has lost its name. It cannot get it back, and has to be removed. */
  get isLost(): boolean {
    return this.#live !== null && !hasName(this.#options.host, this.#live.namespace, FAR_NAMESPACE);
  }

  /** Makes the namespace count as changed. */
  readAgain(): void {
    this.#live?.readAgain();
  }

  /** Looks at what the kernel does not notify of. To be called every second. */
  poll(): void {
    if (this.isLost) this.readAgain();
    else this.#live?.poll();
  }

  /** Opens the namespace that an earlier agent has left, if there is one and it is ours. */
  find(): void {
    const { host, onNews } = this.#options;
    const named = this.#live === null ? host.openNamed(FAR_NAMESPACE) : null;
    if (named === null) return;
    const live = new LiveFar(host, named, onNews);
    try {
      if (readMark(live.connection) === FAR_MARK) this.#live = live;
    } finally {
      if (this.#live !== live) live.close();
    }
  }

  /** Reads the kernel, and returns what is due. @throws when a foreign namespace has the name */
  plan(desired: DesiredCarrier): FarPlan {
    if (this.#live === null && this.#options.host.identifyNamed(FAR_NAMESPACE) !== null) {
      throw new Error(
        `there is a network namespace ${FAR_NAMESPACE} that is not the agent's: delete it`,
      );
    }
    const plan = planFar(
      desired,
      this.#live?.read(desired) ?? null,
      findRangeEnd(this.#options.host),
    );
    if (plan.guards.length === 0) this.#isGuarded = true;
    return plan;
  }

  /**
   * Sets up what is missing. If a guard cannot be made, the carrier is deleted.
   *
   * @param onDone gets each step that was done
   * @throws why a step has failed; the later ones were not tried
   */
  async apply(desired: DesiredCarrier, onDone: (step: FarStep) => void): Promise<void> {
    const run = async (steps: readonly FarStep[]): Promise<void> => {
      for (const step of steps) {
        await this.#do(step, desired).catch((error) => this.#explain(step, error));
        onDone(step);
      }
    };
    let plan = this.plan(desired);
    try {
      if (this.#live === null) {
        await run(plan.guards.slice(0, 1));
        plan = this.plan(desired);
      }
      await run(plan.guards);
    } catch (error) {
      this.#isGuarded = false;
      await this.#deleteCarrier();
      throw error;
    }
    this.#isGuarded = true;
    await run(plan.carrier);
  }

  /** Deletes the carrier, which frees its port at once, and then the namespace. */
  async remove(): Promise<void> {
    const hasItsName = this.#live !== null && !this.isLost;
    await this.#deleteCarrier();
    this.close();
    if (hasItsName) this.#options.host.deleteNamed(FAR_NAMESPACE);
  }

  /** Closes what is open. The kernel goes on. */
  close(): void {
    this.#live?.close();
    this.#live = null;
    this.#isGuarded = false;
  }

  async #deleteCarrier(): Promise<void> {
    const live = this.#live;
    if (live !== null) await this.#options.slicer.offThread(() => deleteOwnLinks(live.connection));
  }

  /** Requests are sent off the thread: the first of a kind may make the kernel load a module. */
  async #do(step: FarStep, desired: DesiredCarrier): Promise<void> {
    const { host, connection, slicer, onNews } = this.#options;
    if (step.kind === "make-namespace") {
      this.#live = new LiveFar(host, createOwned(host, FAR_NAMESPACE, FAR_MARK), onNews);
      return;
    }
    const live = present(this.#live, "The namespace of the far side");
    const send = async (by: Connection, request: Request): Promise<void> =>
      throwIfRefused(await slicer.offThread(() => by.batchOffThread([request])));
    switch (step.kind) {
      case "setting":
        return host.writeSysctl(live.namespace, step.name, step.value);
      case "policy":
        return await send(live.xfrm, step.request);
      case "set-guard": {
        const requests = live.tables.plan(farTable(desired));
        if (requests.length === 0) return;
        return await slicer.offThread(() => live.tables.connection.transactOffThread(requests));
      }
      case "make-carrier":
        return await send(connection, createLink({ ...step.link, namespaceFd: live.namespace.fd }));
      case "request":
      case "set-up":
        return await send(live.connection, step.request);
    }
  }

  #explain(step: FarStep, error: unknown): never {
    const code = error instanceof NetlinkError ? error.code : null;
    if (step.kind === "set-up" && code === "EADDRINUSE") {
      const holder = this.#options.describeHolder(CARRIER_PORT);
      throw new Error(`UDP port ${CARRIER_PORT} is held by ${holder}: stop that`, { cause: error });
    }
    const hint = step.kind === "make-carrier" && code === "EEXIST"
      ? `; a different VXLAN device has its VNI on UDP port ${CARRIER_PORT}: delete that`
      : "";
    throw new Error(`${formatFarStep(step)} failed: ${messageOf(error)}${hint}`, { cause: error });
  }
}
