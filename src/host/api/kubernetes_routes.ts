import type { Route } from "../../protocol/http/mod.ts";
import {
  disableQuery,
  kubernetesRequest,
  kubernetesStatus,
} from "../../protocol/schema/kubernetes.ts";
import { noQuery, nothing } from "../../protocol/schema/parts.ts";
import { type HostContext, hostRoute } from "./host_context.ts";

const getKubernetes = hostRoute({
  method: "GET",
  path: "/v1/self/kubernetes",
  operationId: "getKubernetes",
  summary: "Get the status of this host's Kubernetes pod network",
  access: "local-root",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: kubernetesStatus,
  handle: ({ context }) => ({ body: context.host.kubernetes.status() }),
});

const enableKubernetes = hostRoute({
  method: "POST",
  path: "/v1/self/kubernetes",
  operationId: "enableKubernetes",
  repeats: "by-content",
  summary: "Enable the pod network on this host",
  access: "local-root",
  status: 200,
  problems: [
    "not-found",
    "in-use",
    "node-not-allowed",
    "name-taken",
    "subnet-exhausted",
    "kernel-refused",
  ],
  body: kubernetesRequest,
  query: noQuery,
  reply: kubernetesStatus,
  handle: async ({ context, body, request }) => ({
    body: await context.host.kubernetes.enable(body, request.signal),
  }),
});

const disableKubernetes = hostRoute({
  method: "DELETE",
  path: "/v1/self/kubernetes",
  operationId: "disableKubernetes",
  repeats: "by-content",
  summary: "Disable the pod network on this host",
  access: "local-root",
  status: 200,
  problems: ["in-use"],
  body: nothing,
  query: disableQuery,
  reply: kubernetesStatus,
  handle: async ({ context, query }) => ({
    body: await context.host.kubernetes.disable({ force: query.force === "true" }),
  }),
});

/** Routes about this host as a node of Kubernetes. */
export const kubernetesRoutes: readonly Route<HostContext>[] = [
  getKubernetes,
  enableKubernetes,
  disableKubernetes,
];
