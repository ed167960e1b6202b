import { type Cancel, type Clock, type Id, isSameJson, type Slicer } from "../../base/mod.ts";
import { type Connection, findLinkAt } from "../../lib/netlink/mod.ts";
import {
  Ability,
  type BurstLimit,
  type Host,
  type HostPort,
  isGatewayLink,
  type Namespace,
  UNTRIED,
} from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import { type HostNamespace } from "../host_namespace/mod.ts";
import {
  askerOf,
  atHost,
  type DesiredGateway,
  filterPorts,
  type GatewayPort,
  isNeeded,
  portsOf,
  type TunnelWay,
  withoutIpv6Addresses,
} from "./desired.ts";
import type { GatewayProblem } from "./families/pass.ts";
import { Passes } from "./families/passes.ts";
import { readSealedPorts } from "./observed.ts";
import { HeldPorts } from "./held_ports.ts";
import { GATEWAY, LINK_INDEX } from "./names.ts";
import { GatewayNamespaces } from "./namespaces.ts";
import { gatewayShare, PUBLISHED_AT_HOST } from "./rules/host_share.ts";
import { HOST_SETTING_NAMES } from "./settings.ts";
import { probeGateway } from "./support.ts";

/**
 * How long notifications wait after the agent has made a desired change. Most come from that change itself, but
 * the kernel does not say which. To read everything again at once would delay a new workload's first packets.
 */
const ECHO_MS = 250;

/** What a {@linkcode HostGateway} works with. */
export interface HostGatewayOptions {
  /** The machine. */
  readonly host: Host;
  /** The host's. */
  readonly namespace: Namespace;
  /** An rtnetlink connection in it. */
  readonly connection: Connection;
  /** The owner of the host's rules and forwarding. */
  readonly hostNamespace: HostNamespace;
  /** Where the tunnel to other sites has its socket. */
  readonly far: FarSide;
  /** Whether this UDP port of the host is blocked and guarded, so that nothing passes it but in ESP. */
  readonly isSealed: (port: number) => boolean;
  /** What a new tunnel in ESP must have. */
  readonly bursts: BurstLimit;
  /** Its time. */
  readonly clock: Clock;
  /** Gives the thread back in between. */
  readonly slicer: Slicer;
  /** A call of `probeGateway` that was begun already. It replaces the first own one. */
  readonly firstProbe?: Promise<string> | undefined;
  /** Names the program that has a port. */
  readonly describeHolder: (port: HostPort) => string;
  /** Called when something may have been changed. */
  readonly onNews: () => void;
}

/** What a round did. */
export interface GatewayReport {
  /** One line for each change. */
  readonly done: readonly string[];
  /** Whether all was right before, and the same was desired. Then the changes are repairs. */
  readonly wasRight: boolean;
  /** Empty when all is as desired. */
  readonly problems: readonly GatewayProblem[];
}

/** The gateway in a host's kernel: looks, plans and applies. */
export class HostGateway {
  readonly #options: HostGatewayOptions;
  readonly #namespaces: GatewayNamespaces;
  readonly #ports: HeldPorts;
  readonly #passes: Passes;
  readonly #support: Ability;
  #stale = true;
  #hasOffered = false;
  /** Why a port of every host is not published here; null: all are. */
  #unpublished: string | null = null;
  /** The links with addresses in the last round. */
  #addressed = "";
  /** What was desired when all was found right, with the underlays. */
  #right: object | null = null;
  /** What {@linkcode poll} has last seen, as text. */
  #polled = "";
  /** Monotonic time until which notifications wait. */
  #echoEndsAtMs = -Infinity;
  #cancelEcho: Cancel = () => {};

  /** Does nothing before the first {@linkcode look}. */
  constructor(options: HostGatewayOptions) {
    this.#options = options;
    const { host, describeHolder, onNews, firstProbe, far, slicer, hostNamespace } = options;
    this.#support = new Ability(
      () => this.#support.answer === null && firstProbe ? firstProbe : probeGateway(host),
      () => this.#wantRound(),
    );
    this.#namespaces = new GatewayNamespaces(host, options, {
      onLinks: (where, datagram) => {
        for (const { settled } of this.#passes.all) {
          if (where === "gateway") settled.hearOfGateway(datagram);
          else if (where !== "host") settled.hearOfWorkload(where.namespaceId);
        }
        this.#hearLinks();
      },
      onRules: () => this.#wantRound(),
      onOverrun: () => {
        this.readAgain();
        onNews();
      },
    });
    this.#ports = new HeldPorts(host, describeHolder);
    const namespaces = this.#namespaces;
    this.#passes = new Passes({
      host,
      slicer,
      far,
      bursts: options.bursts,
      hostNamespace,
      namespaces,
      open: namespaces.open,
    });
  }

  /** `ok`, or why this host cannot have a gateway, and what to do; null before the first look. */
  get support(): string | null {
    return this.#support.answer;
  }

  /** Why this host does not lead a port of every host to workloads. It is no problem of {@linkcode apply}. */
  get unpublished(): string | null {
    return this.#unpublished;
  }

  /** The port of the sealed tunnel, if its device exists. The port's blocks have to stay that long. */
  get sealedPorts(): readonly number[] {
    return this.#namespaces.hasGateway
      ? readSealedPorts(this.#namespaces.open(GATEWAY).connection)
      : [];
  }

  /** Whether something may have been changed. */
  get hasWork(): boolean {
    return this.#stale;
  }

  /** As `HeldPorts.findHolder`. */
  findPortHolder(port: HostPort): string | null {
    return this.#ports.findHolder(port);
  }

  /** Has the next round read everything again. @param isMeant leaves the other workloads out */
  readAgain(isMeant?: (workload: Id) => boolean): void {
    for (const { settled } of this.#passes.all) {
      if (isMeant === undefined) settled.readAllAgain();
      else settled.readAgain(isMeant);
    }
    this.#namespaces.readRulesAgain();
    this.#support.readAgain();
    this.#stale = true;
  }

  /** Looks at what the kernel does not notify of: names and settings. */
  poll(): void {
    if (!this.#namespaces.hasGateway) return;
    const { host, namespace } = this.#options;
    const polled = JSON.stringify([...host.readSysctls(namespace, HOST_SETTING_NAMES)]);
    const isRenamed = !this.#namespaces.isGatewayNamed();
    if (isRenamed || polled !== this.#polled) this.#stale = true;
    this.#polled = polled;
  }

  /**
   * Begins to find out whether the kernel supports the gateway, unless that is known. Only a host that needs the
   * gateway waits for it: a slow kernel takes half a minute to load its modules.
   */
  look(desired: DesiredGateway): void {
    void this.#support.look();
    if (!this.#hasOffered) this.#offerRemains(desired);
    this.#hasOffered = true;
  }

  /** Makes the gateway as desired, or removes it when no workload needs it. Does nothing when all is right. */
  async apply(desired: DesiredGateway): Promise<GatewayReport> {
    await this.#probed(desired);
    const underlays = [...this.#underlays(desired)].map(([way, { identity }]) => [way, identity]);
    const aim = { desired, underlays };
    const wasRight = isSameJson(this.#right, aim);
    this.#stale ||= this.#options.hostNamespace.hasLostGatewayRules;
    if (!this.#stale && wasRight) return { done: [], wasRight, problems: [] };
    // Reset before anything is read, so that no later change is missed.
    this.#stale = false;
    this.#cancelEcho();
    this.#right = null;
    const problems: GatewayProblem[] = [];
    const done: string[] = [];
    if (this.#canPlan(desired)) {
      const unheld = this.#hold(desired);
      const onDone = (line: string) => {
        done.push(line);
        if (!wasRight) this.#echoEndsAtMs = this.#options.clock.monotonicMs() + ECHO_MS;
      };
      const result = await this.#passes.apply(
        this.#possible(desired),
        this.#underlays(desired),
        onDone,
      );
      const refused = [...unheld, ...result.unrelayed];
      for (const [port, reason] of refused) {
        const endpointId = askerOf(port);
        if (endpointId !== null) problems.push({ endpointId, reason });
      }
      problems.push(...result.problems);
      this.#unpublished = describeUnpublished(
        refused.flatMap(([port, reason]) => askerOf(port) === null ? reason : []),
      );
    } else {
      // Without a way out, a workload still reaches its networks.
      const families = [atHost(desired), desired.ipv6 ?? []].flat();
      const ports = families.flatMap(({ workloads }) => workloads.flatMap((one) => one.ports));
      const reason = this.#support.answer ?? UNTRIED;
      problems.push(...ports.map(({ endpointId }) => ({ endpointId, reason })));
      this.#unpublished = describeUnpublished(
        families.flatMap(({ forwarded }) => forwarded.map(() => reason)),
      );
    }
    if (problems.length === 0) this.#right = aim;
    const { addressed } = this.#options.hostNamespace;
    const isRepair = wasRight && addressed === this.#addressed;
    this.#addressed = addressed;
    return { done, wasRight: isRepair, problems };
  }

  /** What {@linkcode apply} would do, one line for each change. */
  async preview(desired: DesiredGateway): Promise<readonly string[]> {
    await this.#probed(desired);
    if (!this.#canPlan(desired)) return [];
    return await this.#passes.preview(this.#possible(desired), this.#underlays(desired));
  }

  /** Gives the held ports back and stops watching; the kernel goes on. */
  close(): void {
    this.#ports.keep([]);
    this.#passes.close();
    this.#namespaces.close();
    this.#cancelEcho();
  }

  #hearLinks(): void {
    const { clock } = this.#options;
    const waitMs = this.#echoEndsAtMs - clock.monotonicMs();
    this.#cancelEcho();
    if (waitMs > 0) this.#cancelEcho = clock.schedule(waitMs, () => this.#wantRound());
    else this.#wantRound();
  }

  #wantRound(): void {
    this.#stale = true;
    this.#options.onNews();
  }

  /** Resolves when the kernel's support is known, or is not needed. */
  async #probed(desired: DesiredGateway): Promise<void> {
    const probing = this.#support.pending;
    if (isNeeded(desired) && probing !== null) {
      await this.#options.slicer.offThread(() => probing);
    }
  }

  /** To remove a gateway needs no answer of the probe, for which a host that leaves does not wait. */
  #canPlan(desired: DesiredGateway): boolean {
    return this.#support.answer === "ok" ||
      !isNeeded(desired) &&
        (this.#options.host.identifyNamed(GATEWAY) !== null || this.#isInHost());
  }

  /** Whether the host has the gateway's rules, or its link. */
  #isInHost(): boolean {
    const { connection, hostNamespace } = this.#options;
    const link = findLinkAt(connection, LINK_INDEX);
    return !!link && isGatewayLink(link) || hostNamespace.hasSet(4, PUBLISHED_AT_HOST);
  }

  /** The host's table is written long before the gateway's turn. What an earlier agent has left must keep its rules meanwhile. */
  #offerRemains(desired: DesiredGateway): void {
    const { hostNamespace } = this.#options;
    const [hasIpv4, hasIpv6] = [this.#isInHost(), this.#passes.hasIpv6Remains()];
    if (hasIpv4 || hasIpv6) this.#hold(desired);
    const possible = this.#possible(desired);
    hostNamespace.offer("gateway", 4, hasIpv4 ? gatewayShare(possible) : null);
    hostNamespace.offer(
      "gateway",
      6,
      hasIpv6 ? gatewayShare(possible.ipv6 ?? withoutIpv6Addresses([])) : null,
    );
  }

  /** The desired ways whose device may exist now, each with the namespace for its socket. */
  #underlays({ tunnels }: DesiredGateway): ReadonlyMap<TunnelWay, Namespace> {
    const { namespace, far, isSealed } = this.#options;
    return new Map(tunnels.flatMap(({ way, port }): [TunnelWay, Namespace][] => {
      if (way === "far") return far.open === null ? [] : [[way, far.open.namespace]];
      return way === "plain" || isSealed(port) ? [[way, namespace]] : [];
    }));
  }

  /** Holds the ports of the host. @returns why one cannot be held, for each of those */
  #hold(desired: DesiredGateway): ReadonlyMap<GatewayPort, string> {
    return this.#ports.keep(
      [atHost(desired), desired.ipv6 ?? []].flat().flatMap((one) =>
        portsOf({ ...one, workloads: one.workloads.filter(({ holdsPorts }) => !holdsPorts) })
      ),
    );
  }

  /** Without the ports that other programs have. */
  #possible(desired: DesiredGateway): DesiredGateway {
    const possible = filterPorts(desired, (port) => !this.#ports.isRefused(port));
    return desired.ipv6 === undefined
      ? possible
      : { ...possible, ipv6: this.#possible(desired.ipv6) };
  }
}

function describeUnpublished([reason]: readonly string[]): string | null {
  return reason === undefined ? null : `This host cannot publish an ingress port: ${reason}`;
}
