import type { Node } from "../../../model/mod.ts";
import { assertNoOperator, type Route } from "../../../protocol/http/mod.ts";
import {
  authorityView,
  giveUpRequest,
  renewalAsked,
  renewalRequest,
  rootRotationBegun,
  rootRotationRequest,
} from "../../../protocol/schema/authority.ts";
import type { AuthorityView, PendingRenewal } from "../../../protocol/schema/mod.ts";
import { certifyReply, reclaimRequest } from "../../../protocol/schema/node.ts";
import { formatTime, noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { hasMoved, holdsRotation, isRenewalDue, valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  doneOf,
  Found,
  originOf,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";

const IN_BODY = { field: "/node" };

const getAuthority = clusterRoute({
  method: "GET",
  path: "/v1/ca/status",
  operationId: "getAuthority",
  summary: "List the root CAs and the members that still need a new certificate",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: authorityView,
  handle: async ({ context }) => ({ body: viewOf(await context.control.leader().read()) }),
});

const rotateRoot = clusterRoute({
  method: "POST",
  path: "/v1/ca/rotate",
  operationId: "rotateRoot",
  summary: "Start rotating the root CA; revokes all join tokens that do not require approval",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["rotation-conflict", "quorum-at-risk"],
  body: rootRotationRequest,
  query: noQuery,
  reply: rootRotationBegun,
  handle: async (call) => {
    // The maker of a root has its key, which would outlast the removal of an operator.
    if (call.body.external) {
      assertNoOperator(call.context.principal, "import an external root CA");
    }
    const outcome = await call.context.control.leader().rotateRoot(
      originOf(call),
      call.body.external ?? null,
    );
    return { body: valueOf("ca.rotate", doneOf(outcome)) };
  },
});

const renew = clusterRoute({
  method: "POST",
  path: "/v1/ca/renew",
  operationId: "renewCertificates",
  summary: "Ask one node, or all nodes, to renew their key and certificate now",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: renewalRequest,
  query: noQuery,
  reply: renewalAsked,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { node } = call.body;
    const body = node === undefined ? {} : { id: found.node(node, IN_BODY).id };
    return { body: valueOf("ca.renew", await submit(call, { kind: "ca.renew", body }, { found })) };
  },
});

const giveUp = clusterRoute({
  method: "POST",
  path: "/v1/ca/give-up",
  operationId: "giveUpNode",
  summary: "Let the CA rotation finish without this node; it stays a member",
  access: "operator",
  scope: "cluster",
  status: 204,
  problems: ["not-found"],
  body: giveUpRequest,
  query: noQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { id } = found.node(call.body.node, IN_BODY);
    await submit(call, { kind: "ca.give-up", body: { id } }, { found });
    return { body: undefined };
  },
});

const reclaim = clusterRoute({
  method: "POST",
  path: "/v1/reclaim",
  operationId: "reclaim",
  repeats: "by-content",
  summary: "Issue a certificate for a member's new key. " +
    "The key on record must have signed it, directly or through a chain",
  access: "anyone",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "csr-rejected", "clock-skewed", "recovering-too-often", "node-exists"],
  body: reclaimRequest,
  query: noQuery,
  reply: certifyReply,
  handle: async ({ context, body }) => ({ body: await context.control.leader().reclaim(body) }),
});

/** The routes below `/v1/ca`, and `/v1/reclaim`. */
export const authorityRoutes: readonly Route<ClusterContext>[] = [
  getAuthority,
  rotateRoot,
  renew,
  giveUp,
  reclaim,
];

function viewOf(view: View): AuthorityView {
  const { nodes, rootHistory: { rootNumber, sinceMs, knownTo, isDue } } = view.state;
  const roots = view.roots().map(({ pin, notAfterMs }) => ({
    pin,
    notAfter: formatTime(notAfterMs),
  }));
  const begun = roots.length > 1 ? "under-way" : "none";
  return {
    rootNumber,
    since: formatTime(sinceMs),
    roots,
    rotation: isDue ? "due" : begun,
    knownTo,
    nodes: nodes.size,
    pending: [...nodes.values()].flatMap((node) => pendingOf(node, view) ?? [])
      .sort((left, right) => left.hostname < right.hostname ? -1 : 1),
  };
}

function pendingOf(node: Node, view: View): PendingRenewal | null {
  const { rootHistory } = view.state;
  const { id, facts: { hostname }, certificates } = node;
  if (!certificates.some((record) => isRenewalDue(record, rootHistory))) return null;
  const known = { id, hostname, alive: view.liveness(id).alive };
  if (hasMoved(node, rootHistory)) return { ...known, reason: "asked" };
  return { ...known, reason: holdsRotation(node, rootHistory) ? "rotation" : "given-up" };
}
