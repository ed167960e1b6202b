import {
  type Id,
  isId,
  isUserName,
  type JsonObject,
  type Principal,
  truncate,
} from "../../base/mod.ts";
import type {
  Command,
  Endpoint,
  Network,
  Node,
  NodeHeaders,
  Outcome,
  RequestOrigin,
  TagCondition,
} from "../../model/mod.ts";
import {
  ApiProblem,
  type Call,
  defineRoute,
  isPortError,
  problemOfRejection,
  type Route,
  type RouteScope,
  type RouteSpec,
} from "../../protocol/http/mod.ts";
import { Header, isWithinLimits, knowEachOther, Level, spokeOf } from "../../protocol/mod.ts";
import { isAllowed } from "../state/mod.ts";
import type { Control, View } from "./control.ts";
import { limitsOf } from "./limited_operators.ts";

/** What the cluster's routes need, and the caller. */
export interface ClusterContext {
  readonly control: Control;
  readonly principal: Principal;
  /** Address and port of the peer: `192.0.2.1:50000`. */
  readonly peerAddress: string;
  /** Headers with which a node describes itself. */
  readonly headers: NodeHeaders;
  /** Only while the answer to an earlier request is made again: its outcome. */
  readonly answered?: Outcome;
}

/** A request on the control port. */
export type ClusterCall<Body, Query> = Call<ClusterContext, Body, Query>;

type AnyClusterCall = Pick<
  ClusterCall<unknown, unknown>,
  "context" | "request" | "mark" | "ifRevision"
>;

/** {@linkcode defineRoute} for the cluster's routes, each of which must declare its scope. */
export function clusterRoute<Body, Query, Reply>(
  spec: RouteSpec<ClusterContext, Body, Query, Reply> & { readonly scope: RouteScope },
): Route<ClusterContext> {
  return defineRoute(spec);
}

/** The caller that requests a change, and the id of its request. */
export function originOf({ context, request, mark }: AnyClusterCall): RequestOrigin {
  const { control, principal, answered } = context;
  const { bodyHash } = mark;
  const user = request.headers.get(Header.user) ?? "";
  const caller = principal.kind === "node" && isUserName(user)
    ? { principal, user }
    : { principal };
  if (mark.requestId !== null) {
    return {
      ...caller,
      requestId: mark.requestId,
      from: mark.from,
      bodyHash,
      ...(answered && { answered }),
    };
  }
  return { ...caller, requestId: control.newId(), from: control.steadyMs(), bodyHash };
}

/** Maps a command's field to the client's name for it; null when the field is not in the client's body. */
export type FieldNames = (field: string) => string | null;

/** For commands whose fields have the same names as the client's. */
export const sameFields: FieldNames = (field) => field;

/** For commands whose `id` came from the path. */
export const idFromPath: FieldNames = (field) => field === "/id" ? null : field;

/**
 * Proposes a command.
 *
 * @returns the result of the command, as JSON
 * @throws {ApiProblem} when it is rejected
 */
export async function submit(
  call: AnyClusterCall,
  command: Command,
  options: { readonly found?: Found; readonly fieldOf?: FieldNames } = {},
): Promise<JsonObject> {
  return doneOf(await call.context.control.leader().write({ ...originOf(call), command }), options);
}

/**
 * The result in an outcome, as JSON.
 *
 * @throws {ApiProblem} when it is a rejection
 */
export function doneOf(
  outcome: Outcome,
  options: { readonly found?: Found; readonly fieldOf?: FieldNames } = {},
): JsonObject {
  if (outcome.ok) return outcome.value;
  const { rejection } = outcome;
  const missing = options.found?.missing ?? null;
  if (missing !== null && rejection.code === "not-found") throw missing;
  throw problemOfRejection(rejection, options.fieldOf ?? sameFields);
}

/**
 * Runs the handler of a `PATCH`, which ends with {@linkcode submit}. If the state merges patches, this takes one round trip
 * to the other managers: the commit of the entry proves that this manager still led, so its view was up to date. A refusal may
 * have no entry, and needs a read as its proof.
 */
export async function patching<Reply>(
  call: AnyClusterCall,
  handle: (found: Found) => Promise<Reply>,
): Promise<Reply> {
  const leader = call.context.control.leader();
  const found = new Found(leader.peek(), call);
  if (!found.mergesInState) return await handle(new Found(await leader.read(), call));
  try {
    return await handle(found);
  } catch (error) {
    // After `unavailable`, the entry may still be committed. A different error would hide that.
    if (isPortError(error) && error.code !== "unavailable") await leader.read();
    throw error;
  }
}

/** Where a request has a name or id. */
export interface Place {
  readonly field: string;
  readonly in?: "path";
}

/**
 * Looks up the objects that a request names.
 *
 * A request that may be a retry goes to the state even when an object that it names is missing: the first
 * attempt may have deleted the object, and the state still has the answer of that attempt. The missing object
 * gets a new, unused id, so that the state rejects a request that is not a retry.
 */
export class Found {
  readonly view: View;
  readonly #call: AnyClusterCall;
  #missing: ApiProblem | null = null;

  constructor(view: View, call: AnyClusterCall) {
    this.view = view;
    this.#call = call;
  }

  /** The problem for the first object that was not found. */
  get missing(): ApiProblem | null {
    return this.#missing;
  }

  /** Whether commands can have patches and conditions. Otherwise they have whole values, and {@linkcode Found.revisionFor}. */
  get mergesInState(): boolean {
    return this.view.state.level >= Level.edge;
  }

  /**
   * Returns an object, for routes that only read and cannot go on without it.
   *
   * @throws {ApiProblem} 404
   */
  must<Item>(object: Item | undefined): Item {
    if (object !== undefined) return object;
    throw this.#missing ?? new TypeError("The caller has not looked up this object");
  }

  /** The revision that the client demands with `If-Match`. */
  revisionAsked(): { readonly ifRevision?: number } {
    const { ifRevision } = this.#call;
    return ifRevision === null ? {} : { ifRevision };
  }

  /** The same for a part of a network. */
  tagAsked(): TagCondition {
    const { ifRevision } = this.#call;
    return ifRevision === null ? {} : { ifTag: ifRevision };
  }

  /**
   * The revision that the client demands, or else the one that a patch was merged with. So of two simultaneous
   * patches, the second fails instead of undoing the first.
   *
   * @throws {ApiProblem} 412 for a revision that is yet to come. The caller's rights were checked against this object,
   * so a guess must not reach a later one. An earlier revision goes on to the state, because it may be a retry.
   */
  revisionFor(
    object: { readonly revision: number } | undefined,
  ): { readonly ifRevision?: number } {
    const ifRevision = this.#call.ifRevision ?? object?.revision;
    if (object !== undefined && (ifRevision ?? 0) > object.revision) {
      const { revision } = object;
      const detail =
        `The object's revision is ${revision}, not ${ifRevision}. Read it again and repeat the change`;
      throw new ApiProblem("revision-mismatch", detail, { details: { revision } });
    }
    return ifRevision === undefined ? {} : { ifRevision };
  }

  /** The id of the network, and the network if there is one. */
  network(text: string, place: Place): { readonly id: Id; readonly object: Network | undefined } {
    const { state } = this.view;
    const found = isId(text) ? state.networks.get(text) : state.networkByName(text);
    const limits = limitsOf(this.#call.context);
    if (limits !== undefined && !isWithinLimits(limits, found?.name ?? text)) {
      const detail = `There is no such network. This operator is limited to ${
        limits.networks.join(", ")
      }`;
      return { id: this.#lacking(new ApiProblem("not-found", detail, place)), object: undefined };
    }
    const asking = this.#asking();
    if (asking?.isSpoke !== true) {
      return { id: found?.id ?? this.#absent("network", text, place), object: found };
    }
    // To a spoke, a network that does not admit its host does not exist.
    const object = found && isAllowed(found.allowedNodes, asking) ? found : undefined;
    const hint = ` that admits ${asking.facts.hostname}, which is in a spoke`;
    return { id: object?.id ?? this.#absent("network", text, place, hint), object };
  }

  /** The name of the site in the path. */
  site(text: string): string {
    const { sites } = this.view.state;
    return sites.has(text) ? text : this.#absent("site", text, { in: "path", field: "site" });
  }

  /** The id of the node, and the node if there is one. */
  node(text: string, place: Place): { readonly id: Id; readonly object: Node | undefined } {
    const { state } = this.view;
    const found = state.nodes.get(text) ?? state.nodeByName(text);
    const asking = this.#asking();
    // To a spoke, the hosts of other spokes do not exist.
    const object = knowEachOther(spokeOf(asking), spokeOf(found)) ? found : undefined;
    return { id: object?.id ?? this.#absent("node", text, place), object };
  }

  /** The id of the endpoint in the path, and the endpoint if there is one. */
  endpoint(text: string): { readonly id: Id; readonly object: Endpoint | undefined } {
    const { endpoints, networks } = this.view.state;
    const [object, limits] = [endpoints.get(text), limitsOf(this.#call.context)];
    if (object && isWithinLimits(limits, networks.get(object.networkId)?.name ?? "")) {
      return { id: text, object };
    }
    const place = { in: "path", field: "endpoint" } as const;
    const problem = limits === undefined
      ? notFound("endpoint", text, place)
      : new ApiProblem("not-found", "There is no such endpoint on this operator's networks", place);
    return { id: this.#lacking(problem), object: undefined };
  }

  /** Looks up an object that has no name, only an id. */
  byId<Item>(
    what: "token" | "operator",
    objects: ReadonlyMap<Id, Item>,
    text: string,
  ): { readonly id: Id; readonly object: Item | undefined } {
    const object = objects.get(text);
    if (object !== undefined) return { id: text, object };
    return { id: this.#absent(what, text, { in: "path", field: what }), object };
  }

  #asking(): Node | undefined {
    const { principal } = this.#call.context;
    return principal.kind === "node" ? this.view.state.nodes.get(principal.id) : undefined;
  }

  #absent(what: string, text: string, place: Place, hint = ""): Id {
    return this.#lacking(notFound(what, text, place, hint));
  }

  /** @throws {ApiProblem} this problem, unless the request may be a retry */
  #lacking(problem: ApiProblem): Id {
    if (this.#call.mark.by === null) throw problem;
    this.#missing ??= problem;
    return this.#call.context.control.newId();
  }
}

/** The problem for an object that does not exist. */
export function notFound(what: string, text: string, place: Place, hint = ""): ApiProblem {
  const shown = truncate(text, 64);
  return new ApiProblem("not-found", `There is no ${what} ${JSON.stringify(shown)}${hint}`, place);
}
