import { type Cancel, type Clock, isSameJson, type Slicer } from "../../base/mod.ts";
import { type Connection, dumpAddresses, NetlinkError } from "../../lib/netlink/mod.ts";
import { Ability, type Host, type HostPort, type Namespace, UNTRIED } from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import {
  askerOf,
  atHost,
  type DesiredGateway,
  filterPorts,
  type GatewayPort,
  isNeeded,
  portsOf,
  type TunnelWay,
} from "./desired.ts";
import { FORWARDING_NAMES } from "./families/host_forwarding.ts";
import type { GatewayProblem } from "./families/pass.ts";
import { Passes } from "./families/passes.ts";
import { Firewalls } from "./firewalls.ts";
import { readSealedPorts } from "./found.ts";
import { HeldPorts } from "./held_ports.ts";
import { LINK_INDEX } from "./names.ts";
import { Places } from "./places.ts";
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
  /** Where the tunnel to other sites has its socket. */
  readonly far: FarSide;
  /** Whether this UDP port of the host is blocked and guarded, so that nothing passes it but in ESP. */
  readonly isSealed: (port: number) => boolean;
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
  readonly #places: Places;
  readonly #ports: HeldPorts;
  readonly #passes: Passes;
  readonly #support: Ability;
  #stale = true;
  /** Why a port of every host is not published here; null: all are. */
  #unpublished: string | null = null;
  /** The links with addresses when the last round began. */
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
    const { host, clock, describeHolder, onNews, firstProbe, far, slicer } = options;
    this.#support = new Ability(
      () => this.#support.answer === null && firstProbe ? firstProbe : probeGateway(host),
      () => this.#wantRound(),
    );
    this.#places = new Places(host, options, {
      onLinks: (place, datagram) => {
        for (const { settled } of this.#passes.all) {
          if (place === "gateway") settled.hearOfGateway(datagram);
          else if (place !== "host") settled.hearOfWorkload(place.namespaceId);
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
    const firewalls = new Firewalls(clock, host);
    this.#passes = new Passes({ host, slicer, far, places: this.#places, firewalls });
  }

  /** `ok`, or why this host cannot have a gateway, and what to do; null before the first look. */
  get support(): string | null {
    return this.#support.answer;
  }

  /**
   * Why this host does not lead a port of every host to workloads, and which program's rules have dropped connections
   * within the last minute; null: all is well. It is no problem of {@linkcode apply}: the host has all that it needs.
   */
  get alarms(): { readonly unpublished: string | null; readonly drops: string | null } {
    const [drops = null] = this.#passes.all.flatMap(({ options }) => options.firewalls.alarm ?? []);
    return { unpublished: this.#unpublished, drops };
  }

  /** The port of the sealed tunnel, if its device exists. The port's blocks have to stay that long. */
  get sealedPorts(): readonly number[] {
    return this.#places.hasGateway ? readSealedPorts(this.#places.at("gateway").connection) : [];
  }

  /** Whether something may have been changed. */
  get hasWork(): boolean {
    return this.#stale;
  }

  /** Has the next round read everything again. */
  readAgain(): void {
    for (const { settled } of this.#passes.all) settled.readAllAgain();
    this.#places.readRulesAgain();
    this.#support.readAgain();
    this.#stale = true;
  }

  /** Looks at what the kernel does not notify of: names, settings and dropped connections. */
  poll(): void {
    if (!this.#places.hasGateway) return;
    const { host, namespace } = this.#options;
    let dropped = false;
    try {
      for (const { options: { firewalls } } of this.#passes.all) {
        dropped = firewalls.count(this.#places.rulesAt("host")) || dropped;
      }
    } catch (error) {
      // The table was just deleted, and a notification is about to say so.
      if (!(error instanceof NetlinkError)) throw error;
    }
    const names = [...HOST_SETTING_NAMES, ...(this.#passes.all.length > 1 ? FORWARDING_NAMES : [])];
    const settings = [...host.readSysctls(namespace, names)];
    const polled = JSON.stringify([settings, this.alarms]);
    const isRenamed = !this.#places.isGatewayNamed();
    if (dropped || isRenamed || polled !== this.#polled) this.#stale = true;
    this.#polled = polled;
  }

  /**
   * Begins to find out whether the kernel supports the gateway, unless that is known. Only a host that needs the
   * gateway waits for it: a slow kernel takes half a minute to load its modules.
   */
  look(): void {
    void this.#support.look();
  }

  /** Makes the gateway as desired, or removes it when no workload needs it. Does nothing when all is right. */
  async apply(desired: DesiredGateway): Promise<GatewayReport> {
    await this.#probed(desired);
    const underlays = [...this.#underlays(desired)].map(([way, { identity }]) => [way, identity]);
    const aim = { desired, underlays };
    const wasRight = isSameJson(this.#right, aim);
    if (!this.#stale && wasRight) return { done: [], wasRight, problems: [] };
    // Reset before anything is read, so that no later change is missed.
    this.#stale = false;
    this.#cancelEcho();
    this.#right = null;
    const addressedBefore = this.#addressed;
    this.#addressed = this.#addressedLinks();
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
    // What follows from a link that has got or lost its addresses is no repair.
    const isRepair = wasRight && (done.length === 0 || addressedBefore === this.#addressedLinks());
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
    this.#places.close();
    this.#cancelEcho();
  }

  /** The host's own links that have a global address, with its family, as a text to compare. */
  #addressedLinks(): string {
    const { connection } = this.#places.host;
    const links = ([4, 6] as const).flatMap((family) => connection.dump(dumpAddresses({ family })))
      .filter(({ index, scope }) => scope === 0 && index !== LINK_INDEX)
      .map(({ index, address }) => `${index} ${address.family}`);
    return [...new Set(links)].sort().join();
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
    return this.#support.answer === "ok" || !isNeeded(desired) && this.#places.hasRemains();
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
  return reason === undefined ? null : `This host does not publish a port of every host: ${reason}`;
}
