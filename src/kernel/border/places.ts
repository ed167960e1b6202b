/** The two namespaces in which workloads meet the border. Each opens nothing while it has nothing to judge. */
import { Cidr, IpAddress, isSameJson, messageOf, shortageOf } from "../../base/mod.ts";
import { BORDER_DIRECTIONS, GATEWAY_PREFIX6 } from "../../protocol/mod.ts";
import { HOOKS, type Namespace } from "../access/mod.ts";
import { dockerBridgeOf } from "../filters/mod.ts";
import { type DesiredGateway, GATEWAY, LINK_LOCAL, LINK_LOCAL6 } from "../gateway/mod.ts";
import { formatTarget } from "../networks/mod.ts";
import type { Desired, GuardedWorkload } from "../round/mod.ts";
import { isDenying, isOfDocker, NO_BORDER, routedAddressesOf } from "./desired.ts";
import { type AssignedAddresses, DockerBridge, type DockerContainers } from "./docker_bridge.ts";
import { LiveBorder, type LiveBorderOptions } from "./live_border.ts";
import { BORDER_TABLE, type BorderScene, subjectSet } from "./table.ts";

/** What the two have in common. No two calls may overlap. */
export abstract class BorderPlace {
  abstract readonly title: string;
  /** Null: it has no tables. */
  live: LiveBorder | null = null;
  /** Why the tables are not as they should be. */
  failure: string | null = null;
  protected readonly options: LiveBorderOptions;
  /** Whether an earlier agent may have left tables. */
  #mayHaveRemains = true;

  constructor(options: LiveBorderOptions) {
    this.options = options;
  }

  /** Makes the tables right, or notes the failure. */
  async apply(desired: Desired): Promise<"right" | "changed" | "repaired"> {
    try {
      const live = this.#open(desired);
      if (live !== null) this.prepare?.(desired, live);
      const scene = live && this.#sceneOf(desired, live);
      const { groups } = desired.border ?? NO_BORDER;
      await this.beforeChange?.(scene);
      if (scene === null) await live?.delete();
      const result = scene && await live?.set(groups, scene);
      await this.onRight?.();
      this.failure = null;
      if (scene === null) this.close();
      return result ?? (live === null ? "right" : "changed");
    } catch (error) {
      this.failure = messageOf(error);
      this.onFailure?.(error);
      return "right";
    }
  }

  /** What {@linkcode apply} would do. */
  async plan(desired: Desired): Promise<readonly string[]> {
    const live = this.#open(desired);
    if (live === null) return [];
    const scene = this.#sceneOf(desired, live);
    if (scene !== null && await live.has((desired.border ?? NO_BORDER).groups, scene)) return [];
    return [`${this.title}: ${scene === null ? "delete" : "set"} the rules of the border`];
  }

  readAgain(): void {
    this.live?.readAgain();
  }

  close(): void {
    this.live?.close();
    this.live = null;
  }

  /** Those that it judges. */
  abstract workloadsOf(desired: Desired): readonly GuardedWorkload[];
  protected abstract openNamespace(): Namespace | null;
  /** Null: it needs no tables. */
  protected abstract look(desired: Desired, live: LiveBorder): BorderScene | null;
  protected prepare?(desired: Desired, live: LiveBorder): void;
  protected beforeChange?(scene: BorderScene | null): Promise<void>;
  protected onRight?(): Promise<void>;
  protected onFailure?(error: unknown): void;

  protected hasRemains(live: LiveBorder): boolean {
    return live.exists;
  }

  #sceneOf(desired: Desired, live: LiveBorder): BorderScene | null {
    const { border = NO_BORDER } = desired;
    const [scene, lans, { bans }] = [
      this.look(desired, live),
      this.options.lans?.for(border),
      border,
    ];
    return scene && { ...scene, ...(lans && { lans }), ...(bans && { bans }) };
  }

  #open(desired: Desired): LiveBorder | null {
    const isWanted = this.workloadsOf(desired).length > 0;
    if (this.live !== null || !(isWanted || this.#mayHaveRemains)) return this.live;
    const namespace = this.openNamespace();
    this.live = namespace && new LiveBorder(this.options, namespace);
    this.#mayHaveRemains = false;
    try {
      if (!isWanted && !(this.live && this.hasRemains(this.live))) this.close();
    } catch (error) {
      // A kernel without nf_tables has no remains.
      this.#mayHaveRemains = shortageOf(error) !== null;
      this.close();
    }
    return this.live;
  }
}

/** Judges processes, and containers of CNI and Podman. The gateway itself checks their addresses. */
export class GatewayPlace extends BorderPlace {
  readonly title = "gateway";
  /** The state for which the gateway has deleted the links of all other workloads. */
  swept: Desired | null = null;

  workloadsOf({ border = NO_BORDER }: Desired): readonly GuardedWorkload[] {
    return border.workloads.filter((one) => !isOfDocker(one));
  }

  override apply(desired: Desired): ReturnType<BorderPlace["apply"]> {
    const { live, options: { host } } = this;
    if (live && !isSameJson(host.identifyNamed(GATEWAY), live.namespace.identity)) this.close();
    return super.apply(desired);
  }

  /** The gateway that may be built now. While the table is missing, workloads lack all that it would deny. */
  admitted(desired: Desired): DesiredGateway {
    const denying = this.workloadsOf(desired).filter(isDenying);
    if (denying.length === 0 || (this.failure === null && this.live?.exists)) {
      return desired.gateway;
    }
    const ids = new Set(denying.flatMap(({ endpoints }) => endpoints.map(({ id }) => id)));
    const without = (gateway: DesiredGateway): DesiredGateway => ({
      ...gateway,
      // Without its link, a workload's open connections end too. But only a workload with a link causes a gateway.
      workloads: this.live === null
        ? gateway.workloads.map((one) =>
          ids.has(one.id) ? { ...one, hasWayOut: false, ports: [] } : one
        )
        : gateway.workloads.filter(({ id }) => !ids.has(id)),
      ...(gateway.ipv6 && { ipv6: without(gateway.ipv6) }),
    });
    return without(desired.gateway);
  }

  protected openNamespace(): Namespace | null {
    return this.options.host.openNamed(GATEWAY);
  }

  protected look(desired: Desired, live: LiveBorder): BorderScene | null {
    const subjects = this.workloadsOf(desired).flatMap((workload) =>
      workload.endpoints.flatMap(({ addresses, ingress, bannedBy }) =>
        addresses.map((one) => (
          { workload, address: IpAddress.parse(one), egress: workload.egress, ingress, bannedBy }
        ))
      )
    );
    const closed = this.swept === desired ? [] : findEnded(desired, live);
    if (desired.border === undefined && closed.length === 0) return null;
    const proxies = [LINK_LOCAL, LINK_LOCAL6, Cidr.parse(GATEWAY_PREFIX6)];
    return {
      hooks: [HOOKS.border.forward],
      subjects,
      closed,
      proxies,
      keepsVerdicts: true,
      chains: [],
      bridge: null,
    };
  }
}

/** The denied addresses that have no endpoint any more. */
function findEnded(desired: Desired, live: LiveBorder): readonly IpAddress[] {
  const { endpoints, gateway, border = NO_BORDER } = desired;
  const denied = BORDER_DIRECTIONS.flatMap((direction) =>
    ([4, 6] as const).flatMap((family) =>
      live.elementsOf(BORDER_TABLE, subjectSet(direction, "deny", family)).map(String)
    )
  );
  const present = [
    ...endpoints.flatMap(routedAddressesOf),
    ...[gateway, gateway.ipv6].flatMap((one) => one?.workloads ?? [])
      .flatMap(({ addresses }) => addresses),
    // The border has both addresses of a service, also when only one of them is published.
    ...border.workloads.flatMap((one) => one.endpoints).flatMap(({ addresses }) => addresses),
  ];
  const ended = new Set(denied).difference(new Set(present));
  return [...ended].map((one) => IpAddress.parse(one));
}

/** Judges Docker's containers, in the host's namespace. */
export class DockerPlace extends BorderPlace {
  readonly title = "host";
  /** What has failed beside the tables: dockerd's resolver in some containers, or the flush guard. */
  otherFailures: readonly string[] = [];
  readonly #assigned: AssignedAddresses;
  readonly #onLinks: () => void;
  #bridge: DockerBridge | null = null;

  /** @param onLinks called when a container may have got its port */
  constructor(options: LiveBorderOptions, assigned: AssignedAddresses, onLinks: () => void) {
    super(options);
    this.#assigned = assigned;
    this.#onLinks = onLinks;
  }

  workloadsOf({ border = NO_BORDER }: Desired): readonly GuardedWorkload[] {
    return border.workloads.filter(isOfDocker);
  }

  /** Whether it has to look again soon. */
  get holdsBridges(): boolean {
    return this.#bridge?.holdsBridges ?? false;
  }

  override readAgain(): void {
    super.readAgain();
    this.#bridge?.readAgain();
  }

  override close(): void {
    this.#bridge?.close();
    this.#bridge = null;
    this.otherFailures = [];
    super.close();
  }

  protected openNamespace(): Namespace {
    return this.options.host.openHostNamespace();
  }

  protected override prepare(desired: Desired, live: LiveBorder): void {
    const bridge = this.#bridgeOf(live);
    if (!isLeaving(desired)) bridge.follow(dockerBridgeOf(desired));
    this.otherFailures = bridge.setResolvers(this.workloadsOf(desired), containersOf(desired));
    if (isLeaving(desired)) bridge.cutPortsOff(live);
  }

  protected look(desired: Desired, live: LiveBorder): BorderScene | null {
    if (isLeaving(desired)) return null;
    const bridge = this.#bridgeOf(live);
    bridge.follow(dockerBridgeOf(desired));
    const scene = bridge.look(this.workloadsOf(desired), containersOf(desired), live);
    return desired.border === undefined && !bridge.guardsPorts ? null : scene;
  }

  protected override hasRemains(live: LiveBorder): boolean {
    return live.exists || this.#bridgeOf(live).hasFlushGuard;
  }

  protected override async beforeChange(scene: BorderScene | null): Promise<void> {
    await this.#bridge?.shrinkFlushGuard(scene);
  }

  protected override async onRight(): Promise<void> {
    if (this.#bridge === null) return;
    this.#bridge.restorePorts();
    this.otherFailures = this.otherFailures.concat(await this.#bridge.growFlushGuard());
  }

  protected override onFailure(error: unknown): void {
    // A shortage, such as of descriptors, says nothing against the tables. They hold new ports meanwhile.
    if (shortageOf(error) === null) this.#bridge?.takePortsDown();
  }

  #bridgeOf({ namespace }: LiveBorder): DockerBridge {
    return this.#bridge ??= new DockerBridge(
      this.options,
      namespace,
      this.#assigned,
      this.#onLinks,
    );
  }
}

/** Whether the host leaves the cluster, or was removed. */
function isLeaving({ host }: Desired): boolean {
  return host.nodeId === "";
}

function containersOf({ endpoints }: Desired): DockerContainers {
  const own = endpoints.filter(isOfDocker);
  const open = own.filter(({ isInternal }) => !isInternal).map(({ target }) => target);
  const keys = new Set(open.map(formatTarget));
  const internal = own.map(({ target }) => target).filter((one) => !keys.has(formatTarget(one)));
  return { open, internal };
}
