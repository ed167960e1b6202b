import { type Id, IpAddress, type Principal } from "../../base/mod.ts";
import type { Node } from "../../model/mod.ts";
import { ApiProblem } from "./problem.ts";

/** Kinds of principal with different rights. */
export type Caller = "anonymous" | "worker" | "manager" | "operator" | "viewer" | "recovering";

const CALLER_NAMES: Readonly<Record<Caller, string>> = {
  anonymous: "A stranger",
  worker: "A worker",
  manager: "A manager",
  operator: "An operator",
  viewer: "A viewer",
  recovering: "A host that needs a new certificate",
};

/**
 * Access rules; every route has one of them. A rule with `own` lets a worker act on its own node and endpoints,
 * but not on those of others. The handler knows the owner, and calls {@linkcode assertOwn}. An attacker that
 * controls a worker must not control the cluster.
 *
 * A viewer may call the routes of operators whose method is GET, and make their dry runs.
 */
export const ACCESS = {
  anyone: {
    callers: ["anonymous", "worker", "manager", "operator", "viewer"],
    audience: "everyone",
  },
  member: { callers: ["worker", "manager", "operator"], audience: "members and operators" },
  /** For finding the leader. Nodes ask several managers, and a load balancer asks without a certificate. */
  discovery: {
    callers: ["anonymous", "worker", "manager", "operator", "recovering"],
    audience: "everyone, even with a certificate that is no longer accepted",
  },
  operator: { callers: ["manager", "operator"], audience: "managers and operators" },
  /**
   * For all that leads to the authority's key, or to rights that outlast the caller's own. An operator that had
   * these could not be taken back.
   */
  manager: { callers: ["manager"], audience: "root on a manager" },
  operatorOrOwn: {
    callers: ["worker", "manager", "operator"],
    audience: "managers, operators, and workers acting on their own node",
  },
  node: { callers: ["worker", "manager"], audience: "nodes acting on their own behalf" },
  renewal: {
    callers: ["worker", "manager", "recovering"],
    audience:
      "nodes acting on their own behalf, even with a certificate that is no longer accepted",
  },
} as const satisfies Readonly<
  Record<string, { readonly callers: readonly Caller[]; readonly audience: string }>
>;

/** For a caller without a certificate. */
export const HOW_TO_GET_ACCESS =
  "To get one, run `agent operator add NAME` on a manager, then run the printed `agent " +
  "login` command on your machine";

/** Name of a rule in {@linkcode ACCESS}. */
export type AccessRule = keyof typeof ACCESS;

/**
 * What a route means for an operator that is limited to some networks. It applies in addition to the access rule.
 *
 * - `cluster`: such an operator is refused. Choose this when in doubt.
 * - `networks`: the handler shows and changes only the caller's networks.
 * - `open`: the route reveals nothing about any network, so the limit does not matter.
 */
export type RouteScope = "cluster" | "networks" | "open";

/** The kind of a principal that its rights depend on. */
export function callerOf(principal: Principal): Caller {
  return "role" in principal ? principal.role : principal.kind;
}

/** Whether an access rule lets a principal call a route with this method. */
export function hasAccess(rule: AccessRule, principal: Principal, method: string): boolean {
  const callers: readonly Caller[] = ACCESS[rule].callers;
  const caller = callerOf(principal);
  return callers.includes(caller === "viewer" && method === "GET" ? "operator" : caller);
}

/**
 * The answer to a principal without access: 401 for an anonymous caller, 403 for a known one. It names no route,
 * because most callers have typed a command.
 */
export function denialOf(
  rule: AccessRule,
  principal: Principal,
  nodes: Iterable<Node>,
): ApiProblem {
  const caller = callerOf(principal);
  const detail = `${CALLER_NAMES[caller]} is not allowed to do this. Access is restricted to ${
    ACCESS[rule].audience
  }`;
  if (caller === "worker") {
    const managers = [...nodes].filter(({ role }) => role === "manager").map(({ facts }) =>
      facts.hostname
    );
    return new ApiProblem(
      "not-permitted",
      `${detail}. Run the command on ${managers.sort().join(" or ")}`,
    );
  }
  // The node renews its certificate by itself, and its agent then repeats the request.
  if (caller === "recovering") {
    return new ApiProblem("not-permitted", detail, { headers: { "retry-after": "1" } });
  }
  if (caller !== "anonymous") return new ApiProblem("not-permitted", detail);
  return new ApiProblem(
    "not-authenticated",
    `${detail}. Present a certificate issued by this cluster. ${HOW_TO_GET_ACCESS}`,
    {
      // RFC 9110 section 11.6.1 asks for a challenge; there is no registered scheme for mutual TLS.
      headers: { "www-authenticate": 'Certificate realm="agent"' },
    },
  );
}

/**
 * Enforces the second half of a rule with `own`: a worker may act only on its own node.
 *
 * @throws {ApiProblem} 403
 */
export function assertOwn(principal: Principal, nodeId: Id, operation: string): void {
  if (callerOf(principal) !== "worker") return;
  if (principal.kind === "node" && principal.id === nodeId) return;
  throw new ApiProblem(
    "not-permitted",
    `A worker is not allowed to ${operation} of a different node. Run the command on a manager`,
  );
}

/**
 * Keeps operators from deciding which hosts are managers: a manager has the authority's key.
 *
 * @throws {ApiProblem} 403
 */
export function assertNoOperator(principal: Principal, operation: string): void {
  if (principal.kind !== "operator") return;
  throw new ApiProblem(
    "not-permitted",
    `An operator is not allowed to ${operation}. This requires ${ACCESS.manager.audience}`,
  );
}

/** Headers that browsers add to the requests of web pages; curl and the command line send neither. */
const PAGE_HEADERS = ["origin", "sec-fetch-site"];

/**
 * The refusal of a request on the unix socket that a web page has sent; null for other requests. The socket
 * gives every caller the rights of root, and `ssh -L` or a proxy can expose it to a browser. With DNS
 * rebinding, a page's GET has neither header, but its `Host` is the page's domain name.
 */
export function refusalOfPage({ headers }: Request): ApiProblem | null {
  const header = PAGE_HEADERS.find((name) => headers.has(name));
  const host = (headers.get("host") ?? "").replace(/:[0-9]*$/, "");
  if (header === undefined && !isDomainName(host)) return null;
  const sign = header === undefined
    ? `its Host header is ${host.slice(0, 64)}`
    : `it has the header ${header}`;
  return new ApiProblem(
    "not-permitted",
    "The agent's socket does not accept requests from web pages, and this looks like one: " +
      `${sign}. Use the agent command, or curl with http://agent/`,
  );
}

/** A name with a dot may be that of a web site. IP addresses, `agent` and `localhost` are not. */
function isDomainName(host: string): boolean {
  if (!host.includes(".")) return false;
  try {
    IpAddress.parse(host.replace(/^\[|\]$/g, ""));
    return false;
  } catch {
    return true;
  }
}
