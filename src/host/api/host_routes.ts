import { ApiProblem, type Route } from "../../protocol/http/mod.ts";
import { healthView } from "../../protocol/schema/cluster.ts";
import {
  addressChoice,
  advertisedAddresses,
  deviceBlockRequest,
  dockerRequest,
  dockerStatus,
  followRequest,
  hostStatus,
  managerFollowed,
  offlineOutlook,
  planView,
  projection,
} from "../../protocol/schema/host.ts";
import { ipsecViewOf } from "../../protocol/schema/node.ts";
import { noQuery, nothing } from "../../protocol/schema/parts.ts";
import { type HostContext, hostRoute } from "./host_context.ts";
import { shownOf } from "./shown_projection.ts";

const getStatus = hostRoute({
  method: "GET",
  path: "/v1/self",
  operationId: "getStatus",
  summary: "Get this host's status, even when no manager is reachable",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: hostStatus,
  handle: async ({ context }) => {
    const status = await context.host.status();
    return { body: { ...status, ipsec: ipsecViewOf(status) } };
  },
});

const getOfflineOutlook = hostRoute({
  method: "GET",
  path: "/v1/self/offline",
  operationId: "getOfflineOutlook",
  summary:
    "Report what would fail to start if this host rebooted while the managers were unreachable",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: offlineOutlook,
  handle: async ({ context, request }) => ({
    body: await context.host.offlineOutlook(request.signal),
  }),
});

const getPlan = hostRoute({
  method: "GET",
  path: "/v1/plan",
  operationId: "getPlan",
  summary: "List pending changes to this host's kernel configuration",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: planView,
  handle: async ({ context }) => ({ body: await context.host.plan() }),
});

const getProjection = hostRoute({
  method: "GET",
  path: "/v1/self/projection",
  operationId: "getProjection",
  summary: "Get the desired state that this host last received from a leader",
  access: "local-root",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: projection,
  handle: ({ context }) => {
    const newest = context.host.projection();
    if (newest !== null) return { body: shownOf(newest) };
    throw new ApiProblem("not-found", "This host has not heard from a leader since it started");
  },
});

const follow = hostRoute({
  method: "POST",
  path: "/v1/self/managers",
  operationId: "followManager",
  repeats: "by-content",
  summary: "Switch to the given manager when no known manager is reachable",
  access: "local-root",
  status: 200,
  problems: [],
  body: followRequest,
  query: noQuery,
  reply: managerFollowed,
  handle: async ({ context, body }) => ({
    body: await context.host.follow(body.address, { force: body.force === true, root: body.root }),
  }),
});

const advertise = hostRoute({
  method: "POST",
  path: "/v1/self/addresses",
  operationId: "advertiseAddresses",
  repeats: "by-content",
  summary: "Change this host's advertised addresses",
  access: "local-root",
  status: 200,
  problems: ["node-copied"],
  body: addressChoice,
  query: noQuery,
  reply: advertisedAddresses,
  handle: async ({ context, body }) => ({ body: await context.host.advertise(body) }),
});

const enableDocker = hostRoute({
  method: "POST",
  path: "/v1/self/docker",
  operationId: "enableDocker",
  repeats: "by-content",
  summary: "Make cluster networks available in Docker on this host",
  access: "local-root",
  status: 200,
  problems: ["not-found"],
  body: dockerRequest,
  query: noQuery,
  reply: dockerStatus,
  handle: async ({ context, body }) => ({
    body: await context.host.docker.enable(body.networks ?? []),
  }),
});

const disableDocker = hostRoute({
  method: "DELETE",
  path: "/v1/self/docker",
  operationId: "disableDocker",
  repeats: "by-content",
  summary: "Remove cluster networks from Docker on this host",
  access: "local-root",
  status: 200,
  problems: ["in-use"],
  body: nothing,
  query: noQuery,
  reply: dockerStatus,
  handle: async ({ context }) => ({ body: await context.host.docker.disable() }),
});

const blockDevice = hostRoute({
  method: "POST",
  path: "/v1/self/device-blocks",
  operationId: "blockDevice",
  repeats: "by-content",
  summary: "Cut a device off at this host until it is renewed, even without a leader",
  access: "local-root",
  status: 204,
  problems: ["not-found", "kernel-refused"],
  body: deviceBlockRequest,
  query: noQuery,
  reply: nothing,
  handle: async ({ context, body, request }) => {
    await context.host.blockDevice(body.network, body.name, request.signal);
    return { body: undefined };
  },
});

const getHealth = hostRoute({
  method: "GET",
  path: "/healthz",
  operationId: "getHostHealth",
  summary: "Check that this host's agent is running",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: healthView,
  handle: () => ({ body: { status: "ok" } }),
});

/** Routes about this host alone, except attachments. */
export const hostRoutes: readonly Route<HostContext>[] = [
  getStatus,
  getOfflineOutlook,
  getPlan,
  getProjection,
  follow,
  advertise,
  enableDocker,
  disableDocker,
  blockDevice,
  getHealth,
];
