import { type Id, jsonDigest, walk } from "../../../base/mod.ts";
import type { Endpoint, NewEndpoint } from "../../../model/mod.ts";
import {
  type Answer,
  ApiProblem,
  assertOwn,
  callerOf,
  type Route,
} from "../../../protocol/http/mod.ts";
import {
  ipv6AddressOf,
  Level,
  publishedPortOf,
  workloadIdentityOf,
} from "../../../protocol/mod.ts";
import {
  deletionQuery,
  endpointPatch,
  endpointRequest,
  endpointsQuery,
  endpointsReply,
  endpointsRequest,
  endpointView,
} from "../../../protocol/schema/endpoint.ts";
import type { EndpointRequest, EndpointView } from "../../../protocol/schema/mod.ts";
import {
  formatTime,
  noQuery,
  nothing,
  pageOf as pageSchema,
} from "../../../protocol/schema/parts.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { valueOf } from "../../state/mod.ts";
import {
  type ClusterCall,
  type ClusterContext,
  clusterRoute,
  type FieldNames,
  Found,
  idFromPath,
  notFound,
  patching,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { limitsOf } from "../limited_operators.ts";
import { pageOf } from "../page.ts";
import { askedBy } from "../written_back.ts";
import { findSilentNodes, rethrowWithRemedy } from "./name_takeover.ts";

const NETWORK_IN_PATH = { in: "path", field: "network" } as const;
const ENDPOINT_IN_PATH = { in: "path", field: "endpoint" } as const;
const PROBLEMS_OF_CREATION = [
  "not-found",
  "node-not-allowed",
  "encryption-unavailable",
  "gateway-unavailable",
  "name-taken",
  "address-taken",
  "address-outside-subnet",
  "mac-taken",
  "port-taken",
  "subnet-exhausted",
  "quota-exceeded",
  "in-use",
  "upgrade-needed",
] as const;

const createEndpoint = clusterRoute({
  method: "POST",
  path: "/v1/networks/{network}/endpoints",
  operationId: "createEndpoint",
  summary: "Reserve an endpoint on a network; workers can reserve only for themselves",
  access: "operatorOrOwn",
  scope: "networks",
  status: 201,
  problems: PROBLEMS_OF_CREATION,
  body: endpointRequest,
  query: noQuery,
  reply: endpointView,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const networkId = found.network(call.param, NETWORK_IN_PATH).id;
    const endpoint = newEndpoint({ call, found, asked: call.body, networkId, field: "" });
    const silent = findSilentNodes(found.view, [endpoint]);
    const value = await submit(withCaller(call, [call.body]), {
      kind: "endpoints.create",
      body: {
        endpoints: [endpoint],
        byWorker: callerOf(call.context.principal) === "worker",
        ...silent,
      },
    }, { found, fieldOf: fieldOfOne }).catch((error) =>
      rethrowWithRemedy(found.view, silent, knownToCaller(call, found.view, error))
    );
    const [created] = valueOf("endpoints.create", value).endpoints.map((one) =>
      newViewOf(one, found.view)
    );
    if (created === undefined) throw new TypeError("No endpoint was created");
    return {
      body: created,
      revision: created.revision,
      location: `/v1/endpoints/${created.id}`,
    };
  },
});

const createEndpoints = clusterRoute({
  method: "POST",
  path: "/v1/endpoints",
  operationId: "createEndpoints",
  summary:
    "Reserve endpoints on several networks atomically; workers can reserve only for themselves",
  access: "operatorOrOwn",
  scope: "networks",
  status: 201,
  problems: PROBLEMS_OF_CREATION,
  body: endpointsRequest,
  query: noQuery,
  reply: endpointsReply,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const endpoints = call.body.endpoints.map((asked, index) => {
      const field = `/endpoints/${index}`;
      const networkId = found.network(asked.network, { field: `${field}/network` }).id;
      const endpoint = newEndpoint({ call, found, asked, networkId, field });
      return {
        ...endpoint,
        id: asked.id ?? endpoint.id,
        ...(asked.isSpare && { isSpare: true }),
        ...(asked.resumes && { resumes: true }),
        ...(asked.keepsMetadata && { keepsMetadata: true }),
      };
    });
    const silent = findSilentNodes(found.view, endpoints);
    const value = await submit(withCaller(call, call.body.endpoints), {
      kind: "endpoints.create",
      body: { endpoints, byWorker: callerOf(call.context.principal) === "worker", ...silent },
    }, { found, fieldOf: fieldOfSeveral }).catch((error) =>
      rethrowWithRemedy(found.view, silent, knownToCaller(call, found.view, error))
    );
    const made = valueOf("endpoints.create", value).endpoints;
    return { body: { endpoints: made.map((one) => newViewOf(one, found.view)) } };
  },
});

const listEndpoints = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}/endpoints",
  operationId: "listEndpoints",
  summary: "List a network's endpoints, ordered by ID",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: endpointsQuery,
  reply: pageSchema(endpointView),
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const { id } = found.must(found.network(call.param, NETWORK_IN_PATH).object);
    return { body: pageOf(listedOn(view.state, id, call.query), call.query, viewOfIn(view)) };
  },
});

const listAllEndpoints = clusterRoute({
  method: "GET",
  path: "/v1/endpoints",
  operationId: "listAllEndpoints",
  summary: "List the endpoints of all networks, ordered by ID",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: [],
  body: nothing,
  query: endpointsQuery,
  reply: pageSchema(endpointView),
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    const [{ state }, limits] = [view, limitsOf(context)];
    const listed = limits === undefined
      ? state.endpoints.values()
        .filter(({ kept }) => (kept !== undefined) === (query.kept === "true"))
      : state.networksWithin(limits).flatMap(({ id }) => listedOn(state, id, query));
    return { body: pageOf(listed, query, viewOfIn(view)) };
  },
});

const getEndpoint = clusterRoute({
  method: "GET",
  path: "/v1/endpoints/{endpoint}",
  operationId: "getEndpoint",
  summary: "Get an endpoint",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: endpointView,
  handle: async (call): Promise<Answer<EndpointView>> => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const endpoint = found.must(found.endpoint(call.param).object);
    if (endpoint.kept !== undefined) throw notFound("endpoint", call.param, ENDPOINT_IN_PATH);
    return { body: viewOfIn(view)(endpoint), revision: endpoint.revision };
  },
});

const renameEndpoint = clusterRoute({
  method: "PATCH",
  path: "/v1/endpoints/{endpoint}",
  operationId: "renameEndpoint",
  summary: "Update an endpoint's names or pod routing; workers can update only their own endpoints",
  access: "operatorOrOwn",
  scope: "networks",
  status: 200,
  conditional: "if-match",
  problems: [
    "not-found",
    "revision-mismatch",
    "name-taken",
    "port-taken",
    "gateway-unavailable",
    "in-use",
    "subnet-exhausted",
    "upgrade-needed",
  ],
  body: takingBack(endpointPatch, endpointView),
  query: noQuery,
  reply: endpointView,
  handle: (call) =>
    patching(call, async (found) => {
      const { view } = found;
      const { id, object } = found.endpoint(call.param);
      if (object !== undefined) {
        assertOwn(call.context.principal, object.nodeId, "rename an endpoint");
      }
      const { name, aliases, workloadId, hostname, hasPods, claim } = askedBy(call.body, () =>
        object && viewOfIn(view)(object), ["id", "networkId", "nodeId", "ip", "mac", "ports"]);
      const asked = {
        ...(name !== undefined && { name }),
        ...(aliases !== undefined && { aliases: aliases ?? [] }),
      };
      const names = { name: object?.name ?? null, aliases: object?.aliases ?? [], ...asked };
      const silent = findSilentNodes(view, object === undefined ? [] : [{ ...object, ...names }]);
      const change = found.mergesInState
        ? { ...asked, ...found.revisionAsked() }
        : { ...names, ...found.revisionFor(object) };
      const value = await submit(call, {
        kind: "endpoint.rename",
        body: {
          id,
          ...change,
          ...(workloadId !== undefined && { workloadId }),
          ...(hostname !== undefined && { hostname }),
          ...(hasPods !== undefined && { hasPods }),
          ...(claim && { claim: { ports: claim.publish.map(publishedPortOf) } }),
          ...silent,
        },
      }, { found, fieldOf: fieldOfPatch }).catch((error) =>
        rethrowWithRemedy(view, silent, error)
      );
      const endpoint = valueOf("endpoint.rename", value);
      return { body: viewOfIn(view)(endpoint), revision: endpoint.revision };
    }),
});

const deleteEndpoint = clusterRoute({
  method: "DELETE",
  path: "/v1/endpoints/{endpoint}",
  operationId: "deleteEndpoint",
  summary: "Delete an endpoint; workers can delete only their own",
  access: "operatorOrOwn",
  scope: "networks",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "in-use"],
  body: nothing,
  query: deletionQuery,
  reply: nothing,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const { id, object } = found.endpoint(call.param);
    if (object !== undefined) {
      assertOwn(call.context.principal, object.nodeId, "delete an endpoint");
    }
    if (object?.hasPods === true && call.query.force !== "true") {
      throw new ApiProblem(
        "in-use",
        "The endpoint belongs to a Kubernetes node. Run `agent kubernetes disable` on that " +
          "node, or disconnect its pods with `agent endpoint rm --force`",
      );
    }
    if (object?.isSpare === true && call.query.force !== "true") {
      throw new ApiProblem(
        "in-use",
        "The endpoint is a spare, which an offline host may be using. " +
          "Reduce the number of spares with `agent network update NAME --spare N`, or free the " +
          "address with `agent endpoint rm --force`",
      );
    }
    const isSilent = object !== undefined && view.state.level >= Level.services &&
      view.contact(object.nodeId).heardForMs === 0;
    const value = await submit(call, {
      kind: "endpoints.delete",
      body: {
        ids: [id],
        ...(isSilent && { silentNodes: [object.nodeId] }),
        ...found.revisionAsked(),
      },
    }, { found, fieldOf: () => null });
    if (valueOf("endpoints.delete", value).ids.length === 0) {
      // The state accepts deleting an endpoint that is gone. For a client that names it, this is an error.
      throw notFound("endpoint", call.param, ENDPOINT_IN_PATH);
    }
    return { body: undefined };
  },
});

/** `/v1/endpoints` and `/v1/networks/{network}/endpoints`. */
export const endpointRoutes: readonly Route<ClusterContext>[] = [
  createEndpoint,
  createEndpoints,
  listEndpoints,
  listAllEndpoints,
  getEndpoint,
  renameEndpoint,
  deleteEndpoint,
];

function listedOn(
  state: View["state"],
  networkId: Id,
  { kept }: { readonly kept?: string | undefined },
): readonly Endpoint[] {
  return kept === "true" ? state.keptPlacesOf(networkId) : walk(state.endpointsOf(networkId));
}

function newEndpoint(
  { call, found, asked, networkId, field }: {
    readonly call: Pick<ClusterCall<unknown, unknown>, "context">;
    readonly found: Found;
    readonly asked: EndpointRequest;
    readonly networkId: Id;
    /** JSON pointer to `asked`. */
    readonly field: string;
  },
): NewEndpoint {
  const { control, principal } = call.context;
  const { node, name, aliases, publish, ip, mac, isHost, hasPods } = asked;
  if (node === undefined && principal.kind !== "node") {
    throw new ApiProblem(
      "invalid-value",
      "Operators must specify the endpoint's node. Add --node (`node` in the API)",
      {
        field: `${field}/node`,
      },
    );
  }
  const nodeId = node === undefined && principal.kind === "node"
    ? principal.id
    : found.node(node ?? "", { field: `${field}/node` }).id;
  assertOwn(principal, nodeId, "create an endpoint");
  return {
    id: control.newId(),
    networkId,
    nodeId,
    ...(name === undefined ? {} : { name }),
    ...(aliases === undefined ? {} : { aliases }),
    ...(publish === undefined ? {} : { ports: publish.map(publishedPortOf) }),
    ...(ip === undefined ? {} : { ip }),
    ...(mac === undefined ? {} : { mac }),
    ...workloadIdentityOf(asked),
    ...(isHost && { isHost }),
    ...(hasPods && { hasPods }),
  };
}

/** An endpoint without a node is for the caller's host. From a different host, the same text is a different request. */
function withCaller(
  call: ClusterCall<unknown, unknown>,
  asked: readonly EndpointRequest[],
): ClusterCall<unknown, unknown> {
  const { context: { principal }, mark } = call;
  if (principal.kind !== "node" || asked.every(({ node }) => node !== undefined)) return call;
  return { ...call, mark: { ...mark, bodyHash: jsonDigest([mark.bodyHash, principal.id]) } };
}

/** The agent of a1c3dc2 does not know the code `upgrade-needed`. It would report a defect in place of the message. */
function knownToCaller(
  { context: { principal } }: Pick<ClusterCall<unknown, unknown>, "context">,
  { state }: View,
  error: unknown,
): unknown {
  if (!(error instanceof ApiProblem && error.code === "upgrade-needed")) return error;
  const caller = principal.kind === "node" ? state.nodes.get(principal.id) : undefined;
  const isOld = caller !== undefined && caller.facts.featureLevel < Level.faults;
  return isOld ? new ApiProblem("node-not-allowed", error.message, error) : error;
}

/** The command has `networkId`, `nodeId` and `ports` where the client's request has `network`, `node` and `publish`. */
function fieldOfSeveral(field: string): string {
  return field.replace(/\/(network|node)Id$/, "/$1")
    .replace(/^(\/endpoints\/\d+)\/ports/, "$1/publish");
}

const fieldOfPatch: FieldNames = (field) =>
  idFromPath(field.replace(/^\/claim\/ports/, "/claim/publish"));

/** A request for one endpoint has no list, and its network is in the path. */
const fieldOfOne: FieldNames = (field) => {
  const own = fieldOfSeveral(field).replace(/^\/endpoints\/0/, "");
  return own === "" || own === "/network" ? null : own;
};

function viewOfIn(view: View): (endpoint: Endpoint) => EndpointView {
  return (endpoint) => ({
    ...newViewOf(endpoint, view),
    attachment: view.liveness(endpoint.nodeId).attached.has(endpoint.id)
      ? "attached"
      : "unattached",
  });
}

/** The endpoint at its creation, so that a retry gets the same answer. */
function newViewOf(endpoint: Endpoint, { state }: View): EndpointView {
  const { id, networkId, nodeId, ip, mac, createdAtMs, revision } = endpoint;
  const { name, aliases, ports } = endpoint.kept ?? endpoint;
  const network = state.networks.get(networkId);
  const ip6 = network && ipv6AddressOf(network, ip);
  return {
    id,
    networkId,
    nodeId,
    name,
    aliases,
    ports,
    ip,
    ...(ip6 !== undefined && { ip6 }),
    mac,
    ...workloadIdentityOf(endpoint),
    ...(endpoint.isHost && { isHost: true }),
    ...(endpoint.hasPods && { hasPods: true }),
    ...(endpoint.spoke !== undefined && { spoke: endpoint.spoke }),
    ...(endpoint.isSpare && { isSpare: true }),
    ...(endpoint.kept && { isKept: true }),
    attachment: "unattached",
    createdAt: formatTime(createdAtMs),
    revision,
  };
}
