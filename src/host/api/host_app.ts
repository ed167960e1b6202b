import {
  ApiProblem,
  type AppCounters,
  type AppOptions,
  bodyLimitBytesAt,
  type Described,
  documentRoute,
  isBounded,
  metricsRoute,
  readBody,
  refusalOfPage,
  type Route,
  RouteApp,
} from "../../protocol/http/mod.ts";
import { attachmentRoutes } from "./attachment_routes.ts";
import type { HostControl } from "./control.ts";
import type { HostContext } from "./host_context.ts";
import { hostRoutes } from "./host_routes.ts";
import { interfaceRoutes } from "./interface_routes.ts";
import { kubernetesRoutes } from "./kubernetes_routes.ts";
import { traceRoutes } from "./trace_routes.ts";

/** The API that a host serves on its unix socket. */
export interface HostApp {
  /** Answers a request; never rejects. */
  fetch(request: Request): Promise<Response>;
  /** Current values. */
  readonly counters: AppCounters;
}

/** Options of {@linkcode createHostApp}. */
export interface HostAppOptions extends AppOptions {
  /** The routes of the leader, for the OpenAPI document. They are loaded only when it is asked for. */
  readonly forwardedRoutes: () => Promise<readonly Described[]>;
}

/** Paths that only the agent itself requests from the leader. */
const AGENTS_OWN = /^\/v1\/(self\/|join$)/;

/** Methods for which the runtime makes no request. No route has one. */
const UNSENDABLE = /^(CONNECT|TRACE|TRACK)$/i;

/** The routes that the host answers itself. */
export function hostAppRoutes(
  { agentVersion: version, metrics, forwardedRoutes }: Omit<HostAppOptions, "logger">,
): readonly Route<HostContext>[] {
  const own: readonly Route<HostContext>[] = [
    ...attachmentRoutes,
    ...interfaceRoutes,
    ...kubernetesRoutes,
    ...hostRoutes,
    ...traceRoutes,
    metricsRoute("local-root", metrics),
  ];
  const document: Route<HostContext> = documentRoute({
    access: "local-root",
    title: "agent, a host's own socket",
    version,
    routes: async () => {
      const all = [...own, document];
      const taken = new Set(all.map(({ path }) => path));
      const forwarded = (await forwardedRoutes()).filter(({ path }) =>
        !taken.has(path) && !AGENTS_OWN.test(path)
      );
      return [...all, ...forwarded];
    },
  });
  return [...own, document];
}

/** Makes the app of a host's socket. It forwards all requests to the leader that have no route of its own. */
export function createHostApp(host: HostControl, options: HostAppOptions): HostApp {
  const app = new RouteApp<HostContext>({
    routes: hostAppRoutes(options),
    screen: refusalOfPage,
    admit: () => {},
    callerOf: () => ({ principal: "local-root", peer: "local" }),
    otherwise: (request) => forward(host, request),
  }, options);
  return {
    fetch: (request) => app.fetch(request, { host }),
    get counters() {
      return app.counters;
    },
  };
}

async function forward(host: HostControl, request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  if (AGENTS_OWN.test(pathname)) {
    throw new ApiProblem(
      "no-such-path",
      `${pathname} is reserved for the agent's own requests to the leader`,
    );
  }
  if (UNSENDABLE.test(request.method)) return await refuseMethod(host, request);
  const limitBytes = bodyLimitBytesAt(pathname);
  if (isBounded(request, limitBytes) || request.body === null) {
    return await host.forward(request);
  }
  const { method, url, headers, signal } = request;
  const body = await readBody(request, limitBytes);
  return await host.forward(
    new Request(url, { method, headers, signal, ...(body.length === 0 ? {} : { body }) }),
  );
}

/** Only the leader knows whether the path exists, and which methods it has. */
async function refuseMethod(host: HostControl, { url, signal }: Request): Promise<Response> {
  const answer = await host.forward(new Request(url, { method: "OPTIONS", signal }));
  const allow = answer.headers.get("allow");
  if (allow === null) return answer;
  throw new ApiProblem("method-not-allowed", `${new URL(url).pathname} takes ${allow}`, {
    headers: { allow },
  });
}
