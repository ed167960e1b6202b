import { type Clock, type Logger, messageOf, pause, RepeatingTask } from "../../base/mod.ts";
import {
  findPolicyProgram,
  type Host,
  POD_BRIDGE,
  readPodBridge,
  setPodBridgeMtu,
} from "../../kernel/mod.ts";
import type {
  HostInterface,
  KnownFault,
  KubernetesRequest,
  KubernetesStatus,
} from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import { isThere } from "../files/mod.ts";
import { type HostAgent, HostError, type Overlay } from "../mod.ts";
import { PLUGINS } from "./configuration.ts";
import { nodeFaults, type NodeSight, problemsOf, strayNodeFaults } from "./node_faults.ts";
import {
  addedPlugins,
  configurationOf,
  configure,
  cutOffLeases,
  cutPodsOff,
  isConfigured,
  isOwnBridge,
  type PodPlaces,
  type PodSetting,
  readSetting,
  removePodNetwork,
  unconfigure,
  writeSetting,
} from "./pod_files.ts";
import { firstConfiguration, hasKubelet } from "./runtime.ts";

type RuntimeSettings = typeof import("./runtime_settings.ts");

/** How long a configuration that someone has removed stays away. */
const CHECK_MS = 10_000;
/** How long `enable` waits for the node's prefix. */
const PREFIX_WAIT_MS = 10_000;

/** What a {@linkcode KubernetesNode} works with. */
export interface KubernetesNodeOptions extends PodPlaces {
  /** Has the host's interfaces and the projection. */
  readonly agent: Pick<HostAgent, "interfaces" | "projection">;
  /** Says what the kernel has. */
  readonly overlay: Pick<Overlay, "status">;
  /** For the regular check. */
  readonly clock: Clock;
  /** Gets each change of the configuration. */
  readonly logger: Logger;
}

/** What the cluster wants of this node's pods, or why they cannot have a network now. */
type Wanted =
  | { readonly pods: NonNullable<NodeSight["pods"]>; readonly obstacle: string | null }
  | { readonly pods: null; readonly obstacle: string };

const NO_PREFIX =
  "The cluster has no prefix for this node's pods. Run `agent kubernetes enable` again";

/** Whether this host is a node of Kubernetes. Keeps the pods' CNI configuration right while it is. */
export class KubernetesNode {
  readonly #options: KubernetesNodeOptions;
  readonly #checks: RepeatingTask;
  /** The end of the last command. Commands run one at a time, and no check runs meanwhile. */
  #turn: Promise<unknown> = Promise.resolve();
  #commands = 0;
  /** Null until this host needs them. */
  #runtime: RuntimeSettings | null = null;
  /** Why the last check has failed. */
  #failure: string | null = null;
  /** What the last check has seen as wanted, as JSON; null: Kubernetes is not enabled. */
  #checked: string | null = null;

  /** Goes on with the setting in the state directory. */
  constructor(options: KubernetesNodeOptions) {
    this.#options = options;
    this.#checks = new RepeatingTask(options.clock, () => this.#check());
    this.#checks.later(0);
  }

  /** The projection or the kernel has changed. Cheap if that does not concern the pods. */
  update(): void {
    if (this.#checked === null || this.#checked === JSON.stringify(this.#wanted())) return;
    void this.#checks.want();
  }

  /** The kernel is about to change. If a manager has deleted the node's endpoint, the pods go before their guard does. */
  beforeChange(): void {
    if (this.#checked !== null && this.#interface() === undefined) this.#check();
  }

  /** Gives the pods this network. @throws {HostError} `in-use`, or why the host cannot be attached */
  enable(request: KubernetesRequest, signal: AbortSignal): Promise<KubernetesStatus> {
    return this.#command(async () => {
      const runtime = await this.#loadRuntime();
      const { agent: { interfaces }, files, clock } = this.#options;
      const own = this.#interface();
      if (own !== undefined && own.networkName !== request.network) {
        const message =
          `This host's pods are on ${own.networkName}. Run \`agent kubernetes disable\` first`;
        throw new HostError("in-use", message, { field: "/network" });
      }
      const earlier = readSetting(files);
      const setting = { ...chooseDirectories(request, runtime), prefix: earlier?.prefix ?? null };
      if (own === undefined) this.#requireNoPods();
      await interfaces.attach(request.network, { hasPods: true, force: request.force }, signal);
      if (earlier !== null && earlier.configDirectory !== setting.configDirectory) {
        unconfigure(earlier);
      }
      writeSetting(files, setting);
      // The prefix of an interface that was there before comes with a later projection.
      const endMs = clock.monotonicMs() + PREFIX_WAIT_MS;
      while (this.#wanted().pods === null && clock.monotonicMs() < endMs) await pause(clock, 20);
    });
  }

  /** Takes the pod network off this host. @throws {HostError} `in-use` while pods run, `unavailable` */
  disable({ force }: { readonly force: boolean }): Promise<KubernetesStatus> {
    return this.#command(async () => {
      const { agent, files, host } = this.#options;
      const [own, setting, bridge] = [this.#interface(), readSetting(files), readPodBridge(host)];
      const isOwn = setting !== null && bridge !== null && isOwnBridge(bridge.prefixes, setting);
      if (isOwn && bridge.podMtus.length > 0 && !force) {
        const message =
          `This node still has pods (${bridge.podMtus.length}). Drain it, or disconnect ` +
          "them with `agent kubernetes disable --force`";
        throw new HostError("in-use", message);
      }
      if (own !== undefined && agent.projection() === null) {
        throw new HostError(
          "unavailable",
          "This host has not heard from a leader since it started",
        );
      }
      removePodNetwork(this.#options);
      if (own !== undefined) await agent.interfaces.detach(own.networkId, { withPods: true });
    });
  }

  /** What the host has now. */
  status(): KubernetesStatus {
    const own = this.#interface();
    const { files, host, overlay } = this.#options;
    const setting = readSetting(files);
    const hasFile = setting !== null && isConfigured(setting);
    return {
      network: own?.networkName ?? null,
      prefix: this.#wanted().pods?.prefix ?? null,
      configuration: hasFile ? configurationOf(setting) : null,
      policyProgram: own === undefined ? null : findPolicyProgram(host),
      problems: setting === null ? [] : problemsOf([...this.faults(), ...overlay.status.faults]),
    };
  }

  /** Looks at the node. On a host without kubelet that is one system call. */
  faults(): KnownFault[] {
    if (this.#commands > 0) return [];
    if (this.#failure !== null) return faultIf("pods-broken", this.#failure);
    const setting = this.#checked === null ? null : readSetting(this.#options.files);
    const runtime = setting !== null || hasKubelet() ? this.#runtimeIfLoaded() : null;
    if (runtime === null) return [];
    if (setting !== null) return nodeFaults(this.#look(setting, runtime));
    const { config } = runtime.runtimeDirectories();
    const hasPodNetwork = (this.#options.agent.projection()?.serviceRanges ?? []).length > 0;
    return isThere(config)
      ? strayNodeFaults(config, firstConfiguration(config), { hasPodNetwork })
      : [];
  }

  /** The node was removed from the cluster: stops, and cuts the pods off. Call it before the guard goes. */
  remove(): void {
    this.close();
    try {
      removePodNetwork(this.#options);
    } catch (error) {
      this.#options.logger.error("The pod network was not removed", { reason: messageOf(error) });
    }
  }

  /** Stops; the pods keep their network. */
  close(): void {
    this.#checks.close();
  }

  async #loadRuntime(): Promise<RuntimeSettings> {
    return this.#runtime = await import("./runtime_settings.ts");
  }

  /** Null at first: a check follows as soon as the module is there. */
  #runtimeIfLoaded(): RuntimeSettings | null {
    if (this.#runtime !== null) return this.#runtime;
    this.#loadRuntime().then(() => this.#checks.want(), (error) => {
      this.#failure = `The runtime's settings cannot be read: ${messageOf(error)}`;
    });
    return null;
  }

  #command(work: () => Promise<void>): Promise<KubernetesStatus> {
    const result = this.#turn.then(async () => {
      this.#commands++;
      try {
        await work();
      } finally {
        this.#commands--;
        await this.#checks.want();
      }
      return this.status();
    });
    this.#turn = result.catch(() => {});
    return result;
  }

  /** The pods of an earlier network would lose their peers, and their addresses would be given again. So no force helps. */
  #requireNoPods(): void {
    const podCount = readPodBridge(this.#options.host)?.podMtus.length ?? 0;
    if (podCount > 0) {
      const message =
        `An earlier pod network is still in use on this node (pods on ${POD_BRIDGE}: ${podCount}). ` +
        'Drain the node, and remove that network: see "Move from flannel" in docs/attach/kubernetes.md';
      throw new HostError("in-use", message);
    }
  }

  #interface(): HostInterface | undefined {
    return this.#options.agent.interfaces.list().find(({ hasPods }) => hasPods);
  }

  #wanted(): Wanted {
    const { agent, overlay: { status } } = this.#options;
    const own = this.#interface();
    const network = agent.projection()?.networks.find(({ id }) => id === own?.networkId);
    if (own === undefined || network?.kubernetes === undefined) {
      return {
        pods: null,
        obstacle: "Pods cannot start until this host receives its network from a leader",
      };
    }
    const { endpointId } = own;
    const route = network.routes?.find((one) => one.isPods && one.endpointId === endpointId);
    const failure = status.problems.get(endpointId) ?? status.problems.get(network.id);
    const obstacle = own.isUp && failure === undefined
      ? null
      : `Pods cannot start until the interface ${own.interface} ` +
        `exists${failure ? `: ${failure}` : ""}`;
    if (route === undefined) return { pods: null, obstacle: obstacle ?? NO_PREFIX };
    const { mtuBytes, kubernetes: { serviceRange } } = network;
    return { pods: { prefix: route.prefix, mtuBytes, serviceRange }, obstacle };
  }

  #check(): void {
    if (this.#commands > 0) return;
    try {
      this.#keep();
      this.#failure = null;
    } catch (error) {
      this.#failure = `Cannot update the pods' CNI configuration: ${messageOf(error)}`;
    }
    if (this.#checked !== null || this.#failure !== null) this.#checks.onBeat(CHECK_MS);
  }

  /** An obstacle leaves a configuration of this boot in place: the kernel keeps its guard, and pods may come and go. */
  #keep(): void {
    const options = this.#options;
    const { files, host, logger } = options;
    if (this.#interface() === undefined) removePodNetwork(options);
    let setting = readSetting(files);
    const { pods, obstacle } = this.#wanted();
    this.#checked = setting && JSON.stringify({ pods, obstacle });
    if (setting === null) return;
    const runtime = this.#runtimeIfLoaded();
    if (obstacle === NO_PREFIX) unconfigure(setting);
    if (pods === null || obstacle !== null || runtime === null) return;
    const { prefix, mtuBytes } = pods;
    if (setting.prefix !== prefix) {
      if (setting.prefix !== null) {
        logger.warn("This node has a new prefix. Delete its pods so that they are recreated");
        cutPodsOff(options, setting);
      }
      setting = { ...setting, prefix };
      writeSetting(files, setting);
    }
    const hasBandwidth = hasPlugin(pluginDirectoriesOf(setting, runtime), "bandwidth");
    if (configure(options, setting, { ...pods, hasBandwidth })) {
      logger.info("The pods have a new CNI configuration", { prefix, mtuBytes });
    }
    // A bridge that is wider than a pod would drop what the host should have refused as too large.
    const bridge = readPodBridge(host);
    if (bridge === null || bridge.mtuBytes === mtuBytes) return;
    const fits = bridge.podMtus.every((podMtu) => podMtu >= mtuBytes);
    if (fits && isOwnBridge(bridge.prefixes, setting)) setPodBridgeMtu(host, mtuBytes);
  }

  #look(setting: PodSetting, runtime: RuntimeSettings): NodeSight {
    const { host } = this.#options;
    const { pods, obstacle } = this.#wanted();
    const { configDirectory } = setting;
    const pluginDirectories = pluginDirectoriesOf(setting, runtime);
    return {
      pods,
      obstacle: isConfigured(setting) ? null : obstacle,
      configDirectory,
      first: firstConfiguration(configDirectory),
      pluginDirectories,
      missingPlugins: PLUGINS.filter((name) => !hasPlugin(pluginDirectories, name)),
      missingAdded: addedPlugins(setting).filter((name) => !hasPlugin(pluginDirectories, name)),
      cutOff: cutOffLeases(this.#options),
      bridge: readPodBridge(host),
      forwards: forwards(host),
      clusterDns: runtime.clusterDns(),
    };
  }
}

/** @throws {HostError} `invalid-value` if the configuration cannot go there */
function chooseDirectories(
  request: KubernetesRequest,
  { runtimeDirectories }: RuntimeSettings,
): Omit<PodSetting, "prefix"> {
  const { configDirectory = runtimeDirectories().config, pluginDirectory = null } = request;
  try {
    firstConfiguration(configDirectory);
  } catch (cause) {
    const message = `Cannot write the CNI configuration to ${configDirectory}: ${messageOf(cause)}`;
    throw new HostError("invalid-value", message, { field: "/configDirectory", cause });
  }
  return { configDirectory: configDirectory.replace(/(?<=.)\/+$/, ""), pluginDirectory };
}

function pluginDirectoriesOf(
  { pluginDirectory }: PodSetting,
  { runtimeDirectories }: RuntimeSettings,
): readonly string[] {
  return pluginDirectory ? [pluginDirectory] : runtimeDirectories().plugins;
}

function hasPlugin(directories: readonly string[], name: string): boolean {
  return directories.some((directory) => isThere(`${directory}/${name}`));
}

function forwards(host: Host): boolean {
  const name = "net/ipv4/ip_forward";
  const namespace = host.openHostNamespace();
  try {
    return host.readSysctls(namespace, [name]).get(name) !== "0";
  } finally {
    namespace.close();
  }
}
