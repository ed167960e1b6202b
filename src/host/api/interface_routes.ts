import type { Route } from "../../protocol/http/mod.ts";
import {
  hostInterface,
  hostInterfaceRequest,
  hostInterfaces,
} from "../../protocol/schema/host_interface.ts";
import { noQuery, nothing } from "../../protocol/schema/parts.ts";
import { type HostContext, hostRoute } from "./host_context.ts";

const attachHost = hostRoute({
  method: "PUT",
  path: "/v1/self/interfaces/{network}",
  operationId: "attachHost",
  repeats: "by-content",
  summary: "Give this host an interface on a network, or set its open ports",
  access: "local-root",
  status: 200,
  problems: [
    "not-found",
    "node-not-allowed",
    "name-taken",
    "address-taken",
    "address-outside-subnet",
    "subnet-exhausted",
    "quota-exceeded",
    "already-attached",
    "in-use",
    "kernel-refused",
  ],
  body: hostInterfaceRequest,
  query: noQuery,
  reply: hostInterface,
  handle: async ({ context, param, body, request }) => ({
    body: await context.host.interfaces.attach(param, body, request.signal),
  }),
});

const listHostInterfaces = hostRoute({
  method: "GET",
  path: "/v1/self/interfaces",
  operationId: "listHostInterfaces",
  summary: "List this host's own interfaces on networks",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: hostInterfaces,
  handle: ({ context }) => ({ body: { items: context.host.interfaces.list() } }),
});

const detachHost = hostRoute({
  method: "DELETE",
  path: "/v1/self/interfaces/{network}",
  operationId: "detachHost",
  repeats: "by-content",
  summary: "Detach this host from a network and delete its endpoint",
  access: "local-root",
  status: 204,
  problems: ["not-found", "in-use"],
  body: nothing,
  query: noQuery,
  reply: nothing,
  handle: async ({ context, param }) => {
    await context.host.interfaces.detach(param);
    return { body: undefined };
  },
});

/** `/v1/self/interfaces`. */
export const interfaceRoutes: readonly Route<HostContext>[] = [
  attachHost,
  listHostInterfaces,
  detachHost,
];
