import { formatPrincipal, type Principal } from "../../base/mod.ts";
import type { NodeHeaders } from "../../model/mod.ts";
import {
  ApiProblem,
  type AppCounters,
  type AppOptions,
  denialOf,
  documentRoute,
  hasAccess,
  metricsRoute,
  type Route,
  RouteApp,
} from "../../protocol/http/mod.ts";
import { Header, incarnationIn } from "../../protocol/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";
import type { Control } from "./control.ts";
import { serveDespiteDemotion } from "./demoted.ts";
import { searchConnections } from "./connections/connection_routes.ts";
import { deviceAccessRoutes } from "./devices/access_routes.ts";
import { deviceRoutes } from "./devices/device_routes.ts";
import { assertInScope } from "./limited_operators.ts";
import { programRoutes } from "./rollout/program_routes.ts";
import { rolloutRoutes } from "./rollout/rollout_routes.ts";
import { authorityRoutes } from "./routes/authority_routes.ts";
import { autolockRoutes } from "./routes/autolock_routes.ts";
import { clusterRoutes } from "./routes/cluster_routes.ts";
import { endpointRoutes } from "./routes/endpoint_routes.ts";
import { eventRoutes } from "./routes/event_routes.ts";
import { networkCheckRoutes } from "./routes/network_check_routes.ts";
import { networkRoutes } from "./routes/network_routes.ts";
import { nodeRoutes } from "./routes/node_routes.ts";
import { operatorRoutes } from "./routes/operator_routes.ts";
import { removalRoutes } from "./removals/removal_routes.ts";
import { routeRoutes } from "./routes/route_routes.ts";
import { ruleRoutes } from "./routes/rule_routes.ts";
import { selfRoutes } from "./routes/self_routes.ts";
import { recordRoutes } from "./records/record_routes.ts";
import { serviceRoutes } from "./routes/service_routes.ts";
import { tokenRoutes } from "./routes/token_routes.ts";
import { trafficRoutes } from "./routes/traffic_routes.ts";
import { siteRoutes } from "./sites/site_routes.ts";
import { waitingRoutes } from "./sites/waiting_routes.ts";
import { specRoutes } from "./spec/spec_routes.ts";
import { listTargets } from "./target_route.ts";

/** The other end of a connection. It comes from the connection, never from the request. */
export interface Peer {
  /** Determined from the connection's certificate and the state. */
  readonly principal: Principal;
  /** With its port: `192.0.2.1:50000`. */
  readonly address: string;
}

/** The API that a manager serves on the control port. */
export interface ClusterApp {
  /** Answers a request; never rejects. */
  fetch(request: Request, peer: Peer): Promise<Response>;
  /** Current values. */
  readonly counters: AppCounters;
}

/** Paths that exist only on a host's own socket, because they are about that host. */
const HOST_ONLY = /^\/v1\/(attachments|plan|self)(\/|$)/;

/** Every route of the control port. */
export function clusterAppRoutes(
  version: string,
  metrics?: AppOptions["metrics"],
): readonly Route<ClusterContext>[] {
  const routes: readonly Route<ClusterContext>[] = [
    ...clusterRoutes,
    ...authorityRoutes,
    ...networkRoutes,
    ...networkCheckRoutes,
    ...trafficRoutes,
    ...endpointRoutes,
    ...routeRoutes,
    ...deviceAccessRoutes,
    ...deviceRoutes,
    ...serviceRoutes,
    ...recordRoutes,
    listTargets,
    ...ruleRoutes,
    searchConnections,
    ...specRoutes,
    ...nodeRoutes,
    ...removalRoutes,
    ...siteRoutes,
    ...waitingRoutes,
    ...rolloutRoutes,
    ...programRoutes,
    ...tokenRoutes,
    ...autolockRoutes,
    ...operatorRoutes,
    ...eventRoutes,
    ...selfRoutes,
    { ...metricsRoute("operator", metrics), scope: "cluster" },
    {
      ...documentRoute({
        access: "member",
        title: "agent, control port",
        version,
        routes: () => Promise.resolve(routes),
      }),
      scope: "open",
    },
  ];
  return routes;
}

/** Makes the app that managers serve on the control port, also for calls that hosts forward. */
export function createClusterApp(control: Control, options: AppOptions): ClusterApp {
  const app = new RouteApp<ClusterContext>({
    routes: clusterAppRoutes(options.agentVersion, options.metrics),
    // A browser has no certificate of the cluster, and can do nothing without one.
    screen: () => null,
    admit: async (route, { control, principal, headers, peerAddress }, request) => {
      const { access, scope } = route;
      const method = route.hasDryRun && isDryRun(request) ? "GET" : route.method;
      if (access === "local-root") return;
      if (principal.kind === "node" || principal.kind === "recovering") {
        control.heard(principal.id, headers, peerAddress);
      }
      if (hasAccess(access, principal, method)) return assertInScope({ control, principal }, scope);
      // A node that is told that it is no member takes its networks down. Only the leader can be sure
      // of that: a manager that is behind, or was deposed, may not know the node yet.
      const { state } = await control.leader().read();
      throw denialOf(access, principal, state.nodes.values());
    },
    callerOf: ({ principal, peerAddress }) => ({
      principal: formatPrincipal(principal),
      peer: peerAddress,
    }),
    otherwise: (request) => Promise.reject(noSuchPath(new URL(request.url).pathname)),
  }, options);
  return {
    fetch: (request, { principal, address }) =>
      serveDespiteDemotion(request, {
        control,
        principal,
        peerAddress: address,
        headers: headersOf(request),
      }, app.fetch.bind(app)),
    get counters() {
      return app.counters;
    },
  };
}

function isDryRun({ url }: Request): boolean {
  return new URL(url).searchParams.getAll("dryRun").join() === "true";
}

/** Reads the headers that a node sends to its leader. */
function headersOf({ headers }: Request): NodeHeaders {
  const machine = headers.get(Header.machine);
  return {
    incarnation: incarnationIn(headers),
    bootId: headers.get(Header.boot),
    moveId: headers.get(Header.move),
    machine: machine === "lost" || machine === "moved" || machine === "foreign" ? machine : null,
  };
}

function noSuchPath(path: string): ApiProblem {
  const shown = path.slice(0, 128);
  return new ApiProblem(
    "no-such-path",
    HOST_ONLY.test(path)
      ? `${shown} is host-specific, and is available only on that host's own socket`
      : `There is no ${shown}. See /openapi.json for all paths`,
  );
}
