/**
 * Finds the bridge on which Docker gives containers their second interface. dockerd looks up the *network* `docker_gwbridge`,
 * and an administrator may have created that with any bridge. All filters, limits and checks take the bridge's name from here.
 *
 * dockerd connects a container to the bridge after its last call to the driver, so the name must be known before that:
 *
 * 1. The driver asks dockerd, and waits until the kernel's filters have the answer.
 * 2. dockerd answers nothing while it starts. Its bridges exist by then, so its last answer holds if they agree with it.
 * 3. Otherwise the network may have been replaced. The driver refuses the container, and the plan starts it later.
 *
 * The network itself is created when a container first needs it, and returns after a prune with its previous settings.
 */
import * as z from "zod";
import { type Clock, isSameJson, messageOf, pause } from "../../../base/mod.ts";
import { DOCKER_GATEWAY } from "../../../protocol/mod.ts";
import { JsonFile, jsonLine } from "../../files/mod.ts";
import type { DockerKernel, NodeFiles } from "../../mod.ts";
import { REFUSALS } from "../driver/refusals.ts";
import { type DockerNetwork, dockerNetwork } from "../engine/objects.ts";
import type { ContainerView } from "../view.ts";
import { gatewaySettings, NAME_OPTION } from "./settings.ts";

/** Name of the file in the state directory. */
export const GATEWAY_FILE = "docker-gateway";

/** How long to wait for dockerd if its last answer still agrees with the kernel. */
const SHORT_TIMEOUT_MS = 1_000;
/** How long to wait for dockerd before a container is refused. */
const LONG_TIMEOUT_MS = 5_000;

/** The bridge of Docker's default network. */
const DEFAULT_BRIDGE = "docker0";

const saved = z.object({
  /** Null: Docker had no such network. */
  bridge: z.string().nullable(),
  /** In that case, the bridges that the host had. None of them was the gateway's. */
  others: z.array(z.string()).readonly(),
  /** The network as Docker last had it. 0.9.0 ignores and drops this field. */
  previous: dockerNetwork.optional(),
});
type Answer = z.infer<typeof saved>;

/** What a {@linkcode GatewayBridge} works with. */
export interface GatewayBridgeOptions {
  /** The state directory. */
  readonly files: NodeFiles;
  readonly clock: Pick<Clock, "schedule">;
  readonly kernel: Pick<DockerKernel, "listBridges">;
  readonly view: Pick<ContainerView, "isLive" | "listNetworks" | "watch">;
  readonly createNetwork: (name: string, settings: object) => Promise<unknown>;
  /** Whether the host has defaults for bridge networks. */
  readonly hasDefaults: () => boolean;
  /** Gives the kernel's filters a name, and resolves when they have it. */
  readonly apply: (bridge: string) => Promise<void>;
}

/** The one place that knows the bridge's name. */
export class GatewayBridge {
  readonly #options: GatewayBridgeOptions;
  readonly #file: JsonFile<Answer>;
  #answer: Answer | null;
  #network: DockerNetwork | undefined;
  #name = DOCKER_GATEWAY;
  #applied = Promise.resolve();
  #isUnsaved = false;
  #creating: Promise<void> | null = null;
  /** Whether a question is overdue. Otherwise each container would hold up the start of dockerd again. */
  #isSilent = false;

  /** Applies the saved name. Create it before the kernel gets its first desired state. */
  constructor(options: GatewayBridgeOptions) {
    this.#options = options;
    this.#file = new JsonFile<Answer>(options.files, GATEWAY_FILE, jsonLine);
    this.#answer = this.#file.tryRead((content) => saved.parse(content));
    this.#use(this.#answer?.bridge ?? DOCKER_GATEWAY);
    options.view.watch({
      onNetworks: (all) => this.#learn(all.find(({ Name }) => Name === DOCKER_GATEWAY)),
    });
  }

  /** The bridge's name. Without the network, it is the name with which dockerd would create one. */
  get name(): string {
    return this.#name;
  }

  /** The network, as of dockerd's last answer to this process. */
  get network(): DockerNetwork | undefined {
    return this.#network;
  }

  /** Resolves with true when the filters are on the bridge that dockerd will use, and with false if that bridge is unknown. */
  async confirm(): Promise<boolean> {
    const timeoutMs = this.#infer() === null
      ? LONG_TIMEOUT_MS
      : this.#isSilent
      ? 0
      : SHORT_TIMEOUT_MS;
    if (!await this.#ask(timeoutMs)) {
      const inferred = this.#infer();
      if (inferred === null) return false;
      this.#use(inferred);
    }
    await this.#applied;
    return true;
  }

  /** Makes sure that the network exists, after {@linkcode confirm}. @throws if dockerd would create it with the wrong settings */
  async provide(): Promise<void> {
    const { view, kernel, hasDefaults } = this.#options;
    if (this.#isSilent ? kernel.listBridges().includes(this.#name) : this.#network) return;
    if (view.isLive || !this.#isSilent) {
      await (this.#creating ??= this.#create().finally(() => this.#creating = null));
    } else if (this.#answer?.previous || hasDefaults()) {
      throw new Error(`${REFUSALS.noGateway} while dockerd is starting`);
    }
  }

  /** Call it when the file is removed, so that the next answer is saved again. */
  forget(): void {
    this.#answer = null;
  }

  async #create(): Promise<void> {
    let failure: unknown = REFUSALS.unknownBridge;
    for (const settings of gatewaySettings(this.#answer?.previous)) {
      await this.#options.createNetwork(DOCKER_GATEWAY, settings).catch((error) => failure = error);
      await this.#options.view.listNetworks().catch((error) => failure = error);
      if (this.#network) return await this.#applied;
    }
    throw new Error(
      `${REFUSALS.noGateway}. Fix the cause, or create it yourself: ${messageOf(failure)}`,
    );
  }

  /** Whether dockerd has answered in time. A later answer still counts. */
  async #ask(timeoutMs: number): Promise<boolean> {
    const done = new AbortController();
    let hasAnswered = false;
    void this.#options.view.listNetworks().then(() => hasAnswered = true, () => {})
      .finally(() => done.abort());
    await pause(this.#options.clock, timeoutMs, done.signal);
    this.#isSilent = !hasAnswered;
    return hasAnswered;
  }

  /** The name that follows from the last answer and the kernel's bridges. Null: a new bridge may be the gateway's. */
  #infer(): string | null {
    const present = this.#options.kernel.listBridges();
    const { bridge = null, others = [] } = this.#answer ?? {};
    if (bridge !== null && present.includes(bridge)) return bridge;
    const hasNew = present.some((name) => name !== DEFAULT_BRIDGE && !others.includes(name));
    return present.includes(DOCKER_GATEWAY) || !hasNew ? DOCKER_GATEWAY : null;
  }

  #learn(network: DockerNetwork | undefined): void {
    const bridge = network?.Driver === "bridge" ? bridgeOf(network) : null;
    this.#network = network;
    this.#isSilent = false;
    this.#use(bridge ?? DOCKER_GATEWAY);
    const previous = bridge === null ? this.#answer?.previous : network;
    const others = bridge === null ? this.#options.kernel.listBridges() : [];
    const answer = { bridge, others, ...previous && { previous } };
    // While the disk is full, each list tries again.
    if (this.#isUnsaved || !isSameJson(answer, this.#answer)) {
      this.#isUnsaved = !this.#file.tryWrite(answer);
    }
    this.#answer = answer;
  }

  #use(name: string): void {
    if (name === this.#name) return;
    this.#name = name;
    this.#applied = this.#options.apply(name);
  }
}

/** As in `parseNetworkOptions` of Docker's bridge driver. */
function bridgeOf({ Id, Options }: DockerNetwork): string {
  return Options?.[NAME_OPTION] || `br-${Id.slice(0, 12)}`;
}
