import { Cidr, type Id, itemOf, present } from "../../base/mod.ts";
import type {
  ClosingPrefix,
  HostInterface,
  HostInterfaceRequest,
  HostTarget,
} from "../../model/mod.ts";
import { describeUses, ipv6AddressOf, Level, nameServerIn, subnetAt } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { HostError } from "../host_error.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { LevelSource } from "../ports.ts";
import type { AttachmentRecord } from "./attachment_store.ts";
import type { Attachments } from "./attachments.ts";
import { joinRanges, nameOfHost } from "./host_interface_rules.ts";

interface Parts {
  readonly attachments: Attachments;
  readonly projection: NewestProjection;
  readonly reporter: LevelSource;
  /** Has the leader give an endpoint a prefix for pods. */
  readonly askForPods: (endpointId: Id, signal: AbortSignal) => Promise<void>;
  /** Asks the leader what this host would close on a network. */
  readonly askWhatCloses: (
    network: string,
    signal: AbortSignal,
  ) => Promise<readonly ClosingPrefix[]>;
  readonly newId: () => Id;
  /** Ends an attachment, and tells the leader. */
  readonly detach: (id: Id) => Promise<void>;
}

type Ports = Pick<HostAgentOptions, "overlay" | "workloads" | "facts" | "hostNames" | "findUses">;

/** An interface, and the attachment that it is. */
interface Found {
  readonly record: AttachmentRecord;
  readonly view: HostInterface;
}

/** This host's own interfaces on networks. Each is an attachment whose workload is the host. */
export class HostInterfaces {
  readonly #ports: Ports;
  readonly #parts: Parts;
  /** The end of the last change. Changes run one at a time, so that two equal requests make one interface. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(ports: Ports, parts: Parts) {
    this.#ports = ports;
    this.#parts = parts;
  }

  /** Ordered by the names of their networks. */
  list(): HostInterface[] {
    return this.#all().map(({ view }) => view)
      .sort((left, right) => left.networkName < right.networkName ? -1 : 1);
  }

  /**
   * Makes the interface on a network, or changes it. It is in the kernel when this resolves.
   *
   * @param network id or name
   * @throws {HostError} with the reason
   */
  attach(
    network: string,
    request: HostInterfaceRequest,
    signal: AbortSignal,
  ): Promise<HostInterface> {
    return this.#inTurn(async () => {
      const earlier = this.#find(network);
      if (!request.force) await this.#requireUnused(network, request, earlier?.view, signal);
      if (earlier === undefined) await this.#create(network, request, signal);
      else await this.#change(earlier, request, signal);
      await this.#ports.hostNames?.update();
      return this.#require(network).view;
    });
  }

  /**
   * Removes the interface on a network. It has left the kernel when this resolves.
   *
   * @param options `withPods`: the caller has removed the pods' bridge, which the interface's table guards
   * @throws {HostError} `not-found`, `in-use` or `unavailable`
   */
  detach(network: string, options: { readonly withPods?: boolean } = {}): Promise<void> {
    return this.#inTurn(async () => {
      const { record, view } = this.#require(network);
      if (view.hasPods && options.withPods !== true) {
        const message =
          `This host is a Kubernetes node on ${view.networkName}. Use \`agent kubernetes disable\``;
        throw new HostError("in-use", message);
      }
      this.#requireProjection(view);
      await this.#parts.detach(record.id);
    });
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  async #create(
    network: string,
    { ip, openPorts = [], hasPods, name = this.#ownName() }: HostInterfaceRequest,
    signal: AbortSignal,
  ): Promise<void> {
    await this.#requireLevel();
    const { attachments, newId } = this.#parts;
    const host: HostTarget = { kind: "host", openPorts: joinRanges(openPorts), hasPods: !!hasPods };
    const origin = { requestId: newId(), bodyHash: "", signal, ignoresReserved: true, host };
    await attachments.attach({ networks: [{ network, ip }], name }, origin).catch((error) => {
      throw error instanceof HostError ? inOwnTerms(error) : error;
    });
  }

  async #change(found: Found, request: HostInterfaceRequest, signal: AbortSignal): Promise<void> {
    const { record, view } = found;
    for (const field of ["name", "ip"] as const) {
      if ((request[field] ?? view[field]) === view[field]) continue;
      throw new HostError(
        "already-attached",
        `This host is already on ${view.networkName}, as ${view.name ?? "-"} with ` +
          `${view.ip}. To change that, first run \`agent host detach ${view.networkName}\``,
        { field: `/${field}` },
      );
    }
    const openPorts = joinRanges(request.openPorts ?? view.openPorts);
    this.#requireProjection(view);
    const hasPods = request.hasPods ?? view.hasPods;
    // Also when it has pods already: a manager may have removed their prefix.
    if (request.hasPods) await this.#parts.askForPods(view.endpointId, signal);
    const target = { kind: "host", openPorts, hasPods } as const;
    await this.#parts.attachments.retarget(record.id, target, signal);
  }

  /** With its interface, the host reaches the network's routes and ranges only by that. */
  async #requireUnused(
    network: string,
    { hasPods }: HostInterfaceRequest,
    earlier: HostInterface | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const [attaches, getsPods] = [earlier === undefined, !!hasPods && !earlier?.hasPods];
    if (!attaches && !getsPods) return;
    const isNew = ({ role }: ClosingPrefix) => role === "service-range" ? getsPods : attaches;
    await this.#requireLevel();
    if (this.#parts.reporter.level < Level.edge) return;
    const prefixes = (await this.#parts.askWhatCloses(network, signal)).filter(isNew);
    const uses = prefixes.length === 0 ? [] : await this.#ports.findUses?.(prefixes) ?? [];
    const reason = describeUses(prefixes, uses.map((use) => ({ ...use, hostname: "this host" })));
    if (reason !== null) throw new HostError("in-use", reason);
  }

  #ownName(): string {
    const { hostname } = this.#ports.facts();
    const name = nameOfHost(hostname);
    if (name !== null) return name;
    const message =
      `Cannot derive an endpoint name from the hostname "${hostname}". Choose one with --name`;
    throw new HostError("invalid-value", message, { field: "/name" });
  }

  /** An older leader does not know what a host's endpoint is. */
  async #requireLevel(): Promise<void> {
    const { reporter } = this.#parts;
    if (!reporter.knowsLevel || reporter.level < Level.routes) await reporter.send();
    if (!reporter.knowsLevel) {
      throw new HostError(
        "unavailable",
        "This host has not reached a leader yet. See `agent status`",
      );
    }
    if (reporter.level >= Level.routes) return;
    throw new HostError(
      "upgrade-needed",
      `A host interface requires format level ${Level.routes}, but the cluster is at ` +
        `level ${reporter.level}. Upgrade all managers`,
    );
  }

  /** Without a projection the agent leaves the kernel alone, so a port that it called closed would stay open. */
  #requireProjection({ interface: link, isUp }: HostInterface): void {
    if (this.#parts.projection.value !== null) return;
    throw new HostError(
      "unavailable",
      "This agent has not heard from a leader since it started, so it cannot make " +
        "changes. See `agent status`" +
        (isUp ? `. To close the interface until then: \`ip link set ${link} down\`` : ""),
    );
  }

  #require(network: string): Found {
    const found = this.#find(network);
    if (found !== undefined) return found;
    throw new HostError(
      "not-found",
      `This host has no interface on "${network}". See \`agent host ls\``,
    );
  }

  #find(network: string): Found | undefined {
    return this.#all().find(({ view }) => [view.networkId, view.networkName].includes(network));
  }

  #all(): Found[] {
    return this.#parts.attachments.list().flatMap((record) => {
      const { target } = record.workload;
      return target.kind === "host" ? [{ record, view: this.#view(record, target) }] : [];
    });
  }

  #network(networkId: Id) {
    return this.#parts.projection.value?.networks.find(({ id }) => id === networkId);
  }

  #view(record: AttachmentRecord, { openPorts, hasPods }: HostTarget): HostInterface {
    const { overlay, workloads, hostNames } = this.#ports;
    const own = present(record.endpoints[0], "the endpoint of a host's interface");
    const { endpointId, interfaceName } = own;
    const networkId = present(own.networkId, "the network of an endpoint that was made");
    const { networkName, subnet, ip } = present(record.place, "the place of a host's interface");
    const network = this.#network(networkId);
    const endpoint = network && itemOf(network.endpoints, endpointId);
    const cidr = Cidr.parse(subnet);
    const ip6 = overlay.status.lacksIpv6 ? undefined : network && ipv6AddressOf(network, ip);
    const view = {
      endpointId,
      networkId,
      networkName,
      name: endpoint ? endpoint.name : record.name,
      interface: interfaceName,
      ip,
      prefixLength: Cidr.parse(subnetAt(network ?? { subnet }, ip)).prefixLength,
      ...(ip6 !== undefined && { ip6 }),
      openPorts,
      hasPods,
      // Until a leader is heard, the kernel has what the last process has left.
      isUp: network === undefined
        ? workloads.interfaceNames(record.workload).includes(interfaceName)
        : overlay.status.attached.has(endpointId),
      nameServer: nameServerIn(cidr).toString(),
    };
    return { ...view, names: hostNames?.verdictOf(view) ?? "ok" };
  }
}

/** The request for an interface has its network in the path, and its address at the top. */
function inOwnTerms({ code, message, field, details, cause }: HostError): HostError {
  const own = field?.replace("/networks/0", "");
  const advice = code === "name-taken" ? ". Use --name to give this host a different name" : "";
  return new HostError(code, message + advice, {
    ...(own !== undefined && own !== "/network" && { field: own }),
    ...(details !== undefined && { details }),
    cause,
  });
}
