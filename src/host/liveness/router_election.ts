/**
 * Keeps the hosts of a network on one router of each route. Pure.
 *
 * Each host leaves a failed router by itself. That alone would switch back when the router returns. So the next router also takes
 * the route over, with a higher term, and tells all hosts. The highest term wins. Each listed router forwards all the time, so
 * hosts that disagree lose no packet by that.
 *
 * Only a router's word moves a route. The one exception is a router that has just booted: if all have, only other hosts remember.
 */
import type { Id } from "../../base/mod.ts";
import type {
  PeerLiveness,
  ProjectedNetwork,
  ProjectedRoute,
  RouteTakeover,
} from "../../model/mod.ts";
import { activeRouterOf, livenessKey, workingRoutersOf } from "../../protocol/mod.ts";
import type { RouteNotice } from "./notice.ts";

/** For how many beats a frame or a notice of a peer counts. */
const FRESH_BEATS = 5;
/** For how many beats the reasons for a takeover must hold. After an outage of this host, its peers do not all answer at once. */
const SURE_BEATS = 3;
/** For how many beats a host that was cut off waits for the active router. Its path to that one may return last. */
const RETURN_BEATS = 6;
/** In how many beats all hosts are told of a takeover. One that misses it hears of it with its next request. */
const ANNOUNCED_BEATS = 3;

/** The routes with standby routers of one network, as one host sees them. */
export class RouterElection {
  readonly #here: Id;
  readonly #networkId: Id;
  readonly #takeovers: Map<string, RouteTakeover>;
  #routes: readonly ProjectedRoute[] = [];
  #beat = 0;
  #tookOverAt = -Infinity;
  /** The last beat in which this host missed a router, and heard no other host either. */
  #cutOffAt = -Infinity;
  /** The beat of each host's last frame. */
  readonly #heardAt = new Map<Id, number>();
  /** The beat at which a router was last unfit, by `livenessKey`. */
  readonly #unfitAt = new Map<string, number>();
  /** The beat since which this host should take a prefix over. */
  readonly #dueSince = new Map<string, number>();
  /** The routers from which it has taken a prefix, and which it has not heard since. Two that are cut apart must not take turns. */
  readonly #ousted = new Map<Id, Set<string>>();

  constructor(here: Id, networkId: Id, known: ReadonlyMap<string, RouteTakeover>) {
    this.#here = here;
    this.#networkId = networkId;
    this.#takeovers = new Map(known);
  }

  get takeovers(): ReadonlyMap<string, RouteTakeover> {
    return this.#takeovers;
  }

  get unfit(): ReadonlySet<string> {
    return new Set(this.#unfitAt.keys());
  }

  /** Whether all hosts should get the {@linkcode notices} now. */
  get isAnnouncing(): boolean {
    return this.#beat - this.#tookOverAt < ANNOUNCED_BEATS;
  }

  /** What this host has to tell. */
  get notices(): readonly RouteNotice[] {
    return this.#routes.map(({ prefix }) => ({
      prefix,
      takeover: this.#takeovers.get(prefix),
      isUnfit: this.#unfitAt.has(livenessKey(prefix, this.#here)),
    })).filter(({ takeover, isUnfit }) => takeover !== undefined || isUnfit);
  }

  /** The prefixes that this host has taken over as a standby. */
  get taken(): readonly string[] {
    return this.#routes.filter(({ prefix, routers }) =>
      this.#takeovers.get(prefix)?.nodeId === this.#here && routers?.[0]?.nodeId !== this.#here
    ).map(({ prefix }) => prefix);
  }

  /** Whether a host is a router of this prefix, or of any. */
  isRouter(nodeId: Id, prefix?: string): boolean {
    return this.#routes.some((route) =>
      (prefix ?? route.prefix) === route.prefix &&
      route.routers?.some((one) => one.nodeId === nodeId)
    );
  }

  /** A takeover ends when its router is taken off the list, also if this host has missed that. */
  update({ routes = [] }: ProjectedNetwork): void {
    this.#routes = routes.filter(({ routers }) => routers);
    for (const [prefix, takeover] of this.#takeovers) {
      if (!this.#holds(prefix, takeover)) this.#takeovers.delete(prefix);
    }
  }

  /** A frame has come, with these notices or none. */
  hear(
    sender: Id,
    notices: readonly RouteNotice[],
    { hasJustBooted }: { readonly hasJustBooted: boolean },
  ): void {
    this.#heardAt.set(sender, this.#beat);
    this.#ousted.delete(sender);
    for (const { prefix, takeover, isUnfit } of notices) {
      if (isUnfit && this.isRouter(sender, prefix)) {
        this.#unfitAt.set(livenessKey(prefix, sender), this.#beat);
      }
      const hasForgotten = hasJustBooted && this.isRouter(this.#here, prefix) &&
        !this.#takeovers.has(prefix);
      if (
        takeover && (this.isRouter(sender, prefix) || hasForgotten) &&
        this.#holds(prefix, takeover) &&
        isLater(takeover, this.#takeovers.get(prefix))
      ) {
        this.#takeovers.set(prefix, takeover);
      }
    }
  }

  /** Takes over what is due. */
  beat({ unreachable, hosts, canRoute }: ElectionFacts): void {
    this.#beat++;
    for (const beats of [this.#heardAt, this.#unfitAt]) {
      for (const [key, at] of beats) if (this.#beat - at > FRESH_BEATS) beats.delete(key);
    }
    const own = this.#routes.flatMap((route) =>
      route.routers?.filter(({ nodeId }) => nodeId === this.#here).map(({ endpointId }) => ({
        route,
        endpointId,
      })) ?? []
    );
    for (const { route: { prefix }, endpointId } of own) {
      if (endpointId === null || !canRoute(prefix, endpointId)) {
        this.#unfitAt.set(livenessKey(prefix, this.#here), this.#beat);
      }
    }
    const liveness = { unreachable, unfit: this.unfit, takeovers: this.#takeovers };
    for (const { route } of own) {
      this.#consider(route.prefix, this.#findFailed(route, liveness, hosts));
    }
  }

  #holds(prefix: string, { nodeId, since }: RouteTakeover): boolean {
    const listed = this.#sinceOf(prefix, nodeId);
    return listed !== undefined && listed === (since ?? listed);
  }

  /** Undefined: the host is no router of the prefix. */
  #sinceOf(prefix: string, nodeId: Id): number | undefined {
    const router = this.#routes.find((route) => route.prefix === prefix)?.routers
      ?.find((one) => one.nodeId === nodeId);
    return router && (router.since ?? 0);
  }

  /** The active router, if this host should take its place. */
  #findFailed(
    route: ProjectedRoute,
    liveness: Omit<PeerLiveness, "unheard">,
    hosts: readonly Id[],
  ): Id | null {
    const active = activeRouterOf(route, liveness);
    const [next] = workingRoutersOf(this.#networkId, route, liveness);
    if (active === undefined || next === active || next?.nodeId !== this.#here) return null;
    const { nodeId, endpointId } = active;
    if (endpointId === null || liveness.unfit.has(livenessKey(route.prefix, nodeId))) return nodeId;
    if (this.#heardAt.has(nodeId) || this.#ousted.get(nodeId)?.has(route.prefix)) return null;
    // A host that hears no other one may itself be cut off.
    if (this.#heardAt.size === 0 && hosts.length > 1) this.#cutOffAt = this.#beat;
    return this.#beat - this.#cutOffAt > RETURN_BEATS ? nodeId : null;
  }

  #consider(prefix: string, failed: Id | null): void {
    const since = this.#dueSince.get(prefix) ?? this.#beat;
    this.#dueSince.delete(prefix);
    if (failed === null) return;
    if (this.#beat - since + 1 < SURE_BEATS) return void this.#dueSince.set(prefix, since);
    this.#takeovers.set(prefix, {
      term: (this.#takeovers.get(prefix)?.term ?? 0) + 1,
      nodeId: this.#here,
      since: this.#sinceOf(prefix, this.#here) ?? 0,
    });
    this.#ousted.set(failed, (this.#ousted.get(failed) ?? new Set<string>()).add(prefix));
    this.#tookOverAt = this.#beat;
  }
}

/** What a beat needs to know. */
export interface ElectionFacts extends Pick<PeerLiveness, "unreachable"> {
  /** The other hosts of the network. */
  readonly hosts: readonly Id[];
  /** Whether this host's endpoint has its workload, or its LAN. */
  readonly canRoute: (prefix: string, endpointId: Id) => boolean;
}

function isLater(one: RouteTakeover, other: RouteTakeover | undefined): boolean {
  return other === undefined ||
    (one.term === other.term ? one.nodeId > other.nodeId : one.term > other.term);
}
