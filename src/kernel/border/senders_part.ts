import { IpAddress, messageOf, shortageOf, type Slicer } from "../../base/mod.ts";
import type { NftTable } from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import { KeptTables } from "../access/mod.ts";
import { dockerBridgeOf, type VerifiedContainer } from "../filters/mod.ts";
import { BRIDGE_NETFILTER } from "../host_namespace/mod.ts";
import type { Desired, DesiredEndpoint, KernelPart, Round } from "../round/mod.ts";
import { readElements } from "../rules/mod.ts";
import { AttachedPorts, type AttachedPortsOptions } from "./attached_ports.ts";
import { isOfDocker } from "./desired.ts";
import {
  BYPASS_TABLE,
  type CheckedPort,
  planSendersTables,
  planWait,
  PORT_ADDRESSES,
  SENDERS_TABLE,
} from "./senders_table.ts";

/** How long after a new endpoint its container may get a port. One that has a different way out never does. */
const STARTING_MS = 30_000;
/** How long dockerd may take to tell a port's addresses, before that is a fault. */
const UNVERIFIED_MS = 30_000;

const TITLE = "the sender check for Docker's containers";

/**
 * Checks the senders on `docker_gwbridge`, with or without a border. It comes before the endpoints, so the table expects a
 * port before dockerd makes it. If the kernel refuses the table, containers still start, and a fault says so.
 */
export class DockerSendersPart implements KernelPart {
  /**
   * Looks before the host's rules, which use {@linkcode verified}. The table changes after them: an address is free for the
   * next container only when they no longer trust it.
   */
  readonly finder: KernelPart = { look: ({ desired }) => Promise.try(() => this.#look(desired)) };
  readonly #options: AttachedPortsOptions;
  readonly #ports: AttachedPorts;
  readonly #tables: KeptTables;
  #hasNews = false;
  /** What the last look was for. Null: there was none. */
  #desired: Desired | null = null;
  /** Docker's endpoints, by the path of their container's namespace. Null: dockerd has not named it yet. */
  #containers: ReadonlyMap<string | null, readonly DesiredEndpoint[]> = new Map();
  /** When each endpoint was first seen with its present path. */
  #sinceMs: ReadonlyMap<string, number> = new Map();
  /** When the passing of time alone changes the table or a fault. */
  #dueMs = Infinity;
  /** Waits end only at a poll, which a round follows at once. So a plan shows no change that is merely about to be made. */
  #polledMs = -Infinity;
  #planned: readonly NftTable[] = [];
  /** When the wait for a port ends. Null: none is expected. */
  #waitEndMs: number | null = null;
  /** Whether the kernel may still be waiting for a port, such as for an earlier agent. */
  #mayBeWaiting = true;
  #isApplied = true;
  /** Whether the kernel may have the table, such as from an earlier agent. */
  #mayExist = true;
  /** Whether the host's own rules cannot see the frames between the bridge's ports. */
  #mustIsolate = false;
  #verified: readonly VerifiedContainer[] = [];
  #overdue: readonly KnownFault[] = [];
  #readFailure: string | null = null;
  #failure: string | null = null;

  constructor(options: AttachedPortsOptions & { readonly slicer: Slicer }) {
    const onNews = (): void => {
      this.#hasNews = true;
      options.onNews();
    };
    this.#options = options;
    this.#ports = new AttachedPorts({ ...options, onNews });
    this.#tables = new KeptTables([SENDERS_TABLE, BYPASS_TABLE], { ...options, onNews });
  }

  get hasWork(): boolean {
    return this.#hasNews;
  }

  /** As of the last look. None while the kernel refuses the table. */
  get verified(): readonly VerifiedContainer[] {
    return this.#failure === null ? this.#verified : [];
  }

  /** Whether the table keeps the bridge's ports apart, in place of `br_netfilter`. */
  get isolatesPorts(): boolean {
    return this.#mustIsolate && this.#failure === null && this.#readFailure === null;
  }

  /** The addresses at the ports of all containers that are attached, or were. Null: some are not known. */
  get addressesInUse(): readonly IpAddress[] | null {
    const ports = this.#ports.all;
    if (this.#readFailure !== null || ports.some(({ checked }) => checked === null)) return null;
    return ports.flatMap(({ checked }) => checked?.addresses ?? []);
  }

  /** What Docker gave the container at a port; null: that is not known. */
  addressesAt(port: string): CheckedPort | null {
    return this.#ports.checked(port);
  }

  readAgain(): void {
    this.#ports.readAgain();
    this.#tables.readAgain();
    this.#hasNews = true;
  }

  poll(): readonly string[] {
    this.#polledMs = this.#options.clock.monotonicMs();
    this.#hasNews ||= this.#readFailure !== null || this.#polledMs >= this.#dueMs ||
      (this.#mustIsolate && !this.#lacksBridgeNetfilter());
    return [];
  }

  async plan(): Promise<readonly string[]> {
    if (this.#planned.length === 0 && !this.#mayExist) return [];
    const requests = await this.#tables.plan(this.#planned).catch(() => []);
    return requests.map((request) => `host: ${request.describe()}`);
  }

  async apply(round: Round): Promise<void> {
    if (this.#isApplied) return;
    const [isNeeded, before] = [this.#planned.length > 0, this.#failure];
    this.#failure = null;
    try {
      if (isNeeded || this.#mayExist) {
        const outcome = await this.#tables.set(this.#planned);
        if (outcome !== "right") round.note("host", 1, outcome === "repaired" ? [TITLE] : []);
      }
      this.#mayExist = isNeeded;
      if (isNeeded) {
        this.#renewWait();
        this.#ports.pin();
      }
    } catch (error) {
      if (shortageOf(error) !== null) throw error;
      // A kernel without such tables has none to delete.
      if (isNeeded) this.#failure = messageOf(error);
      this.#mayExist = true;
    }
    this.#isApplied = true;
    if (!this.#mayExist) this.#tables.close();
    // An earlier part of this round has relied on `verified`.
    if ((before === null) !== (this.#failure === null)) this.#hasNews = true;
  }

  faults(): readonly KnownFault[] {
    const failure = this.#failure ?? this.#readFailure;
    return failure === null ? this.#overdue : faultIf("docker-senders-unchecked", failure);
  }

  close(): void {
    this.#ports.close();
    if (this.#planned.length > 0 && this.#failure === null && this.#waitEndMs !== null) {
      // Until the kernel ends the wait, Docker may give a known address to a container that is not attached.
      this.#waitEndMs = null;
      try {
        this.#tables.setAtOnce(this.#planned);
        this.#renewWait();
      } catch {
        // The wait expires.
      }
    }
    this.#tables.close();
  }

  #renewWait(): void {
    const endMs = this.#waitEndMs;
    if (endMs === null && !this.#mayBeWaiting) return;
    const remainingMs = endMs === null ? 0 : Math.ceil(endMs - this.#options.clock.monotonicMs());
    this.#tables.connection.transact(planWait(remainingMs));
    this.#mayBeWaiting = endMs !== null;
  }

  #look(desired: Desired): void {
    if (desired === this.#desired && !this.#hasNews) return;
    if (this.#desired === null) this.#ports.adopt(this.#readInstalled());
    if (desired !== this.#desired) this.#takeEndpoints(desired);
    this.#hasNews = false;
    this.#isApplied = false;
    try {
      const paths = new Set(this.#containers.keys().filter((path) => path !== null));
      this.#ports.read(dockerBridgeOf(desired), paths);
      this.#mustIsolate = this.#containers.size + this.#ports.all.length > 0 &&
        this.#lacksBridgeNetfilter();
      this.#readFailure = null;
    } catch (error) {
      if (shortageOf(error) !== null) throw error;
      // The bridge may just have been deleted. The table stays as it is until the next reading.
      this.#readFailure = messageOf(error);
    }
    if (this.#readFailure === null) this.#judge();
    else this.#verified = [];
    if (desired.host.nodeId === "") this.#planned = [];
  }

  #takeEndpoints(desired: Desired): void {
    const nowMs = this.#options.clock.monotonicMs();
    const own = desired.endpoints.filter(isOfDocker);
    this.#desired = desired;
    this.#containers = Map.groupBy(own, pathOf);
    this.#sinceMs = new Map(own.map(keyOf).map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
  }

  /** Plans the table, and finds what follows from the ports. */
  #judge(): void {
    const nowMs = this.#polledMs;
    const ports = this.#ports.all;
    const withPort = new Set(ports.flatMap(({ path }) => path ?? []));
    const startsEndMs = [...this.#containers]
      .flatMap(([path, endpoints]) => path !== null && withPort.has(path) ? [] : endpoints)
      .filter(({ isInternal }) => !isInternal)
      .map((one) => (this.#sinceMs.get(keyOf(one)) ?? -Infinity) + STARTING_MS)
      .filter((endMs) => endMs > nowMs);
    const unverified = ports.filter(({ checked }) => checked === null);
    const endpointsAt = (path: string | null): readonly DesiredEndpoint[] =>
      path === null ? [] : this.#containers.get(path) ?? [];
    this.#waitEndMs = startsEndMs.length > 0 ? Math.max(...startsEndMs) : null;
    this.#planned = planSendersTables({
      ...this.#ports.routing,
      checked: ports.flatMap(({ checked }) => checked ?? []),
      unverified: unverified.map(({ name }) => name),
      isolatesPorts: this.#mustIsolate,
    });
    this.#verified = ports.flatMap(({ path, checked }) => {
      const networkIds = endpointsAt(path).map(({ networkId }) => networkId);
      const [first] = endpointsAt(path);
      if (!checked || !first) return [];
      const [{ addresses, mac }, endpointIds] = [checked, endpointsAt(path).map(({ id }) => id)];
      return [{ title: first.name ?? first.ip, addresses, mac, networkIds, endpointIds }];
    });
    this.#overdue = unverified.filter(({ sinceMs }) => nowMs >= sinceMs + UNVERIFIED_MS)
      .flatMap(({ path }) => endpointsAt(path).slice(0, 1))
      .map(({ name, ip }) => ({
        code: "container-unverified",
        subject: name ?? ip,
        arguments: {},
      }));
    this.#dueMs = Math.min(
      ...startsEndMs,
      ...unverified.map(({ sinceMs }) => sinceMs + UNVERIFIED_MS).filter((atMs) => atMs > nowMs),
    );
  }

  /** Docker loads that module only for a network with `enable_icc=false`, which a network created by hand may lack. */
  #lacksBridgeNetfilter(): boolean {
    const { host, namespace } = this.#options;
    return !host.readSysctls(namespace, [BRIDGE_NETFILTER]).has(BRIDGE_NETFILTER);
  }

  #readInstalled(): readonly CheckedPort[] {
    try {
      const keys = Object.values(PORT_ADDRESSES)
        .flatMap((set) => readElements(this.#tables.connection, SENDERS_TABLE, set))
        .map(({ key }) => key);
      return [...Map.groupBy(keys, ([name]) => `${name}`)].map(([name, own]) => ({
        name,
        mac: `${own[0]?.[1]}`,
        addresses: own.map(([, , address]) => address).filter((one) => one instanceof IpAddress),
      }));
    } catch (error) {
      if (shortageOf(error) !== null) throw error;
      return [];
    }
  }
}

function pathOf({ target }: DesiredEndpoint): string | null {
  return target.kind === "handover" ? target.path : null;
}

function keyOf(endpoint: DesiredEndpoint): string {
  return `${endpoint.id} ${pathOf(endpoint)}`;
}
