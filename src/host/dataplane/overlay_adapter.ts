import { Cidr, type Id } from "../../base/mod.ts";
import type { KeyRing } from "../../kernel/ipsec/mod.ts";
import {
  type AskDocker,
  buildDesired,
  type Desired,
  deviceEndpointsOf,
  hasIpv6,
  Reconciler,
  type ReconcileResult,
  type ReconcilerOptions,
} from "../../kernel/mod.ts";
import type {
  DrainOrder,
  KnownFault,
  LocalEndpoint,
  PortOrder,
  Projection,
  ReplicaUse,
  RuleCounts,
} from "../../model/mod.ts";
import { DEVICES_FILE, JsonFile } from "../files/mod.ts";
import type { NodeFiles, Overlay, OverlayStatus } from "../mod.ts";
import type { LastingNames } from "../names/mod.ts";
import { reduceToIpv4 } from "./ipv4_only.ts";
import type { LastingSubnets } from "./lasting_subnets.ts";

const NOTHING: OverlayStatus = {
  applied: null,
  attached: new Set(),
  gone: new Set(),
  problems: new Map(),
  encryption: new Map(),
  unguarded: [],
  faults: [],
  gateway: null,
  bootKey: null,
};

/** Origin of a desired state. */
interface Origin {
  readonly projection: Projection;
  /** Makes it again, from a copy that shares no table. */
  readonly anew: () => Desired;
  /** The boot key at that time. */
  readonly bootKey: KeyRing["pair"];
  /** What the desired state lacks of the projection. */
  readonly faults: readonly KnownFault[];
}

/** The reconciler as the node's data plane: remembers which projection a desired state came from. */
export class ReconciledOverlay implements Overlay {
  readonly #reconciler: Reconciler;
  readonly #onStatus: (status: OverlayStatus) => void;
  readonly #keys: KeyRing;
  readonly #names: LastingNames | undefined;
  readonly #subnets: LastingSubnets | undefined;
  readonly #managers: (() => readonly string[]) | undefined;
  readonly #beforeChange: (() => void) | undefined;
  readonly #beforeTunnels: ((paths: readonly string[]) => void) | undefined;
  readonly #origins = new WeakMap<Desired, Origin>();
  readonly #lacksIpv6: boolean;
  #askDocker: AskDocker = () => Promise.resolve(new Map());
  #dockerBridge: Pick<Desired, "dockerBridge"> = {};
  /** The last desired state, without the name of Docker's bridge. */
  #latest: { readonly desired: Desired; readonly origin: Origin } | null = null;
  #status = NOTHING;
  /** The result that the status was made from. */
  #taken: ReconcileResult | null = null;

  /** Creates the reconciler. Calls `onStatus` with each new status. */
  constructor(
    options: Omit<ReconcilerOptions, "onResult" | "keys" | "names" | "askDocker"> & {
      readonly keys: KeyRing;
      /** Gets the names of each projection. */
      readonly names?: LastingNames;
      /** Gets the subnets of each projection. */
      readonly subnets?: LastingSubnets;
      /** The IP addresses of the known managers. */
      readonly managers?: () => readonly string[];
      /** Called before the kernel gets a new desired state. */
      readonly beforeChange?: () => void;
      /** Called with the namespaces of the devices' tunnels, before the kernel gets them. */
      readonly beforeTunnels?: (paths: readonly string[]) => void;
      /** The state directory. */
      readonly files?: NodeFiles;
    },
    onStatus: (status: OverlayStatus) => void,
  ) {
    this.#onStatus = onStatus;
    this.#keys = options.keys;
    this.#names = options.names;
    this.#subnets = options.subnets;
    this.#managers = options.managers;
    this.#beforeChange = options.beforeChange;
    this.#beforeTunnels = options.beforeTunnels;
    this.#lacksIpv6 = !hasIpv6(options.host);
    this.#reconciler = new Reconciler({
      ...options,
      askDocker: (paths) => this.#askDocker(paths),
      onResult: (result) => this.#take(result),
    });
    this.#names?.useGate(this.#reconciler.nameGate);
    if (this.#names) this.#reconciler.useBorderFile(this.#names.borderFile);
    if (options.files) this.devices.useFile(new JsonFile(options.files, DEVICES_FILE));
  }

  /** The tunnels of laptops and phones. */
  get devices(): Reconciler["devices"] {
    return this.#reconciler.devices;
  }

  /** The newest status. */
  get status(): OverlayStatus {
    return this.#status;
  }

  /** Sets what the kernel should have. Only the latest call counts. */
  setDesired(projection: Projection, attached: readonly LocalEndpoint[]): void {
    const ofDevices = deviceEndpointsOf(projection);
    const local = ofDevices.length === 0 ? attached : [...attached, ...ofDevices];
    this.#beforeTunnels?.(ofDevices.map(({ target }) => target.path));
    this.#beforeChange?.();
    this.#names?.update(projection, local);
    const { possible, faults } = this.#lacksIpv6
      ? reduceToIpv4(projection)
      : { possible: projection, faults: [] };
    const managers = this.#managers?.();
    const desired = buildDesired(possible, local, managers);
    const anew = (): Desired => buildDesired(JSON.parse(JSON.stringify(possible)), local, managers);
    this.#subnets?.update(desired.subnets);
    this.#latest = { desired, origin: { projection, anew, bootKey: this.#keys.pair, faults } };
    this.#submit();
  }

  /** Sets the name of Docker's gateway bridge. Resolves when the kernel's filters have it, as far as possible. */
  async setDockerBridge(dockerBridge: string): Promise<void> {
    this.#dockerBridge = { dockerBridge };
    this.#submit();
    await this.#reconciler.settled();
  }

  /** Resolves when the latest desired state has been applied as far as possible. */
  async settled(): Promise<OverlayStatus> {
    this.#take(await this.#reconciler.settled());
    return this.#status;
  }

  /** The operations that are due now, one line each. */
  plan(): Promise<readonly string[]> {
    return this.#reconciler.plan((desired) => (
      { ...this.#origins.get(desired)?.anew() ?? desired, ...this.#dockerBridge }
    ));
  }

  /** What the rules of a network have counted here. */
  ruleCounts(networkId: Id): Promise<RuleCounts | null> {
    return this.#reconciler.ruleCounts(networkId);
  }

  /** Has the sender check ask this for the addresses of containers on Docker's bridge. */
  useDocker(ask: AskDocker): void {
    this.#askDocker = ask;
  }

  /** As `Reconciler.hideSubnet`. */
  hideSubnet(subnet: string): Promise<void> {
    return this.#reconciler.hideSubnet(Cidr.parse(subnet));
  }

  /** As `Reconciler.closedPrefixes`. */
  closedPrefixes(family: 4 | 6): readonly Cidr[] {
    return this.#reconciler.closedPrefixes(family);
  }

  /** Whether the kernel still uses a replica. */
  replicaUse(
    networkId: Id,
    ip: string,
    options?: Pick<DrainOrder, "resets">,
  ): Promise<ReplicaUse | null> {
    return this.#reconciler.replicaUse(networkId, ip, options);
  }

  /** As `Reconciler.findPortHolder`. */
  findPortHolder(port: PortOrder["ports"][number]): string | null {
    return this.#reconciler.findPortHolder(port);
  }

  /** Figures of the reconciler since the start. */
  get stats(): Reconciler["stats"] {
    return this.#reconciler.stats;
  }

  /** The peers whose frames this host has refused for their source. */
  get refusedFrames(): Reconciler["refusedFrames"] {
    return this.#reconciler.refusedFrames;
  }

  /** The connection limits of the networks. */
  get limits(): Reconciler["limits"] {
    return this.#reconciler.limits;
  }

  /** Counts for the connection logs. */
  get connections(): Reconciler["connections"] {
    return this.#reconciler.connections;
  }

  /** Finds out who fills a connection table. */
  get connectionUsers(): Reconciler["connectionUsers"] {
    return this.#reconciler.connectionUsers;
  }

  /** Removes everything of the agent from the kernel. */
  removeAll(): ReturnType<Reconciler["removeAll"]> {
    this.#names?.closeUnused();
    this.#subnets?.update(null);
    return this.#reconciler.removeAll();
  }

  /** Stops; the kernel stays as it is. */
  close(): Promise<void> {
    this.#names?.close();
    this.#subnets?.close();
    return this.#reconciler.close();
  }

  #submit(): void {
    if (this.#latest === null) return;
    const desired = { ...this.#latest.desired, ...this.#dockerBridge };
    this.#origins.set(desired, this.#latest.origin);
    this.#reconciler.setDesired(desired);
    // A desired state that changes nothing in the kernel must be reported as applied, too.
    this.#reconciler.settled().then((result) => this.#take(result));
  }

  #take(result: ReconcileResult): void {
    if (result === this.#taken) return;
    this.#taken = result;
    const { desired, problems, attached, gone, encryption, unguarded } = result;
    if (desired !== null) this.#names?.closeUnused();
    const origin = desired === null ? undefined : this.#origins.get(desired);
    this.#status = {
      applied: problems.length === 0 ? origin?.projection.digest ?? null : null,
      attached: new Set(attached),
      gone: new Set(gone),
      problems: new Map(
        problems.map((problem) => [problem.endpointId ?? problem.networkId ?? "", problem.message]),
      ),
      encryption,
      ...(result.wornKeys.length > 0 && { wornKeys: result.wornKeys }),
      unguarded,
      faults: [...problemFaults(problems, desired), ...result.faults, ...origin?.faults ?? []],
      gateway: result.gateway,
      bootKey: origin?.bootKey ?? null,
      ...(origin && { projection: origin.projection }),
      ...(this.#lacksIpv6 && { lacksIpv6: true }),
    };
    this.#onStatus(this.#status);
  }
}

/** A fault for each problem, with names in the place of ids. */
function problemFaults(
  problems: ReconcileResult["problems"],
  desired: Desired | null,
): readonly KnownFault[] {
  if (problems.length === 0) return [];
  const names = new Map(desired?.networks.map(({ id, name }) => [id, name]));
  const addresses = new Map(desired?.endpoints.map(({ id, ip }) => [id, ip]));
  return problems.map(({ networkId, endpointId, message: reason }): KnownFault => {
    if (networkId === null) {
      return { code: "host-incomplete", subject: null, arguments: { reason } };
    }
    const network = names.get(networkId) ?? networkId;
    if (endpointId === null) {
      return { code: "network-incomplete", subject: network, arguments: { reason } };
    }
    const subject = addresses.get(endpointId) ?? endpointId;
    return { code: "endpoint-incomplete", subject, arguments: { network, reason } };
  });
}
