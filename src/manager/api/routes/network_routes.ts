import type { Id } from "../../../base/mod.ts";
import type { MemberReport, Network } from "../../../model/mod.ts";
import {
  type Answer,
  ApiProblem,
  assertOwn,
  MAX_RULES_BODY_BYTES,
  type Route,
} from "../../../protocol/http/mod.ts";
import {
  connectionLimitsOf,
  formatDroppedPrefixes,
  formatSkipWarning,
  hasLabel,
  isEncryptedNetwork,
  joinableOf,
  Level,
  optionsOf,
} from "../../../protocol/mod.ts";
import type { NetworkView } from "../../../protocol/schema/mod.ts";
import {
  joinableNetwork,
  networkDeletionQuery,
  networkExistence,
  networkPatch,
  networkRequest,
  networksQuery,
  networkView,
  switchoverPreview,
} from "../../../protocol/schema/network.ts";
import {
  formatTime,
  noQuery,
  nothing,
  pageOf as pageSchema,
  pageQuery,
} from "../../../protocol/schema/parts.ts";
import { closingQuery } from "../../../protocol/schema/prefix_uses.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { isAllowed, mergeNetworkUpdate, setsOf, valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  doneOf,
  type FieldNames,
  Found,
  idFromPath,
  originOf,
  patching,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { DeviceViews } from "../devices/views.ts";
import {
  assertWithinLimits,
  defaultNodesOf,
  grantOf,
  networkSeenBy,
  onBehalfOf,
  visibleNetworks,
} from "../limited_operators.ts";
import { pageOf } from "../page.ts";
import { unresolvedRecordsOf } from "../records/record_targets.ts";
import { hostsBelow } from "../older_hosts.ts";
import {
  allowedNodesOf,
  changesOf,
  encryptionOf,
  intervalIn,
  kubernetesOf,
  newOptionsOf,
  withNodeIds,
} from "../spec/network_request.ts";
import { placeHostsFor } from "../spec/placement_warnings.ts";
import { adviseSubnets } from "../subnets/advice.ts";
import { requireHarmlessSkip, switchoverWarnings } from "../switchover/risks.ts";
import { askedBy } from "../written_back.ts";
import { closingOf, closingOfGrowth, listClosingPrefixes, requireUnused } from "./closing.ts";
import { encryptionView } from "./encryption_view.ts";

const IN_PATH = { in: "path", field: "network" } as const;

const createNetwork = clusterRoute({
  method: "POST",
  path: "/v1/networks",
  operationId: "createNetwork",
  summary: "Create a network",
  access: "operator",
  scope: "networks",
  status: 201,
  problems: [
    "name-taken",
    "quota-exceeded",
    "subnet-taken",
    "subnet-in-use-on-host",
    "pool-exhausted",
    "vnis-exhausted",
    "slots-exhausted",
    "upgrade-needed",
    "not-found",
  ],
  body: takingBack(networkRequest, networkView),
  query: closingQuery,
  reply: networkView,
  handle: async (call) => {
    const { control } = call.context;
    const found = new Found(await control.leader().read(), call);
    const { state } = found.view;
    const { name, subnet, labels, mtuBytes = null, allowedNodes, unguardedNodes, internal } =
      withNodeIds(call.body, found);
    const body = {
      id: control.newId(),
      name,
      ...(subnet === undefined ? {} : { subnet }),
      labels: labels ?? {},
      ...(mtuBytes === null ? {} : { mtuBytes }),
      allowedNodes: allowedNodesOf(allowedNodes ?? defaultNodesOf(call.context)),
      ...(unguardedNodes === undefined ? {} : { unguardedNodes }),
      internal: internal ?? false,
      ...kubernetesOf(call.body),
      ...newOptionsOf(call.body),
      ...onBehalfOf(call.context),
    };
    const encryption = encryptionOf({
      ...call.body,
      rotationIntervalMs: call.body.rotationIntervalMs ??
        intervalIn(call.body).rotationIntervalMs ?? undefined,
    });
    assertWithinLimits(call, { kind: "network.create", body });
    await requireUnused(call, {
      command: { kind: "network.create", body },
      prefixes: closingOf(body, state.settings.addressPool),
    });
    const advice = await adviseSubnets(call, { kind: "network.create", body });
    const leader = control.leader();
    const outcome = await leader.createNetwork({
      ...originOf(call),
      network: { ...body, ...advice.fields, ...encryption },
    });
    const network = valueOf("network.create", doneOf(outcome, { found, fieldOf: fieldOfCreation }));
    const warnings = [
      ...advice.warningsFor(network),
      ...await placeHostsFor(leader, state, network, grantOf(call.context)),
    ];
    const seen = networkSeenBy(call.context, network);
    return {
      body: { ...viewOf(seen, state, []), ...(warnings.length > 0 && { warnings }) },
      revision: network.revision,
      location: `/v1/networks/${network.id}`,
    };
  },
});

const listNetworks = clusterRoute({
  method: "GET",
  path: "/v1/networks",
  operationId: "listNetworks",
  summary: "List networks, ordered by ID",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: [],
  body: nothing,
  query: networksQuery,
  reply: pageSchema(networkView),
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    const listed = Iterator.from(visibleNetworks(context))
      .filter(({ labels }) => query.label === undefined || hasLabel(labels, query.label));
    return {
      body: pageOf(listed, query, (one) => presentViewOf(networkSeenBy(context, one), view)),
    };
  },
});

const listJoinableNetworks = clusterRoute({
  method: "GET",
  path: "/v1/nodes/{node}/networks",
  operationId: "listJoinableNetworks",
  summary:
    "List the networks that a node may join, ordered by ID; workers can query only themselves",
  access: "operatorOrOwn",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(joinableNetwork),
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const node = found.must(found.node(call.param, { in: "path", field: "node" }).object);
    assertOwn(call.context.principal, node.id, "list the networks");
    const networks = [...view.state.networks.values()]
      .filter(({ allowedNodes }) => isAllowed(allowedNodes, node));
    return { body: pageOf(networks, call.query, joinableOf) };
  },
});

const getNetworkExistence = clusterRoute({
  method: "GET",
  path: "/v1/network-ids/{networkId}",
  operationId: "getNetworkExistence",
  summary: "Check whether the network with this ID exists or was deleted",
  // Network IDs are random, so a worker can ask only about networks that it has known.
  access: "member",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: networkExistence,
  handle: async ({ context, param: id }) => {
    const { state } = await context.control.leader().read();
    return { body: { existence: state.networkExistence(id) } };
  },
});

const getNetwork = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}",
  operationId: "getNetwork",
  summary: "Get a network by ID or name",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: networkView,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    return {
      body: presentViewOf(networkSeenBy(call.context, network), view),
      revision: network.revision,
    };
  },
});

const previewSwitchover = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}/switchover",
  operationId: "previewSwitchover",
  summary: "Preview the risks of encrypting a running network",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: switchoverPreview,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    return { body: { warnings: switchoverWarnings(found.view, network, grantOf(call.context)) } };
  },
});

const updateNetwork = clusterRoute({
  method: "PATCH",
  path: "/v1/networks/{network}",
  operationId: "updateNetwork",
  summary: "Update, encrypt or expand a network",
  access: "operator",
  scope: "networks",
  status: 200,
  conditional: "if-match",
  problems: [
    "not-found",
    "revision-mismatch",
    "in-use",
    "not-encrypted",
    "subnet-taken",
    "subnet-in-use-on-host",
    "encryption-unavailable",
    "slots-exhausted",
    "vnis-exhausted",
    "pool-exhausted",
    "quota-exceeded",
    "upgrade-needed",
  ],
  bodyLimitBytes: MAX_RULES_BODY_BYTES,
  body: takingBack(networkPatch, networkView),
  query: closingQuery,
  reply: networkView,
  handle: (call) =>
    patching(call, async (found) => {
      const { view } = found;
      const { id, object } = found.network(call.param, IN_PATH);
      const shown = (one: Network): NetworkView =>
        liveViewOf(networkSeenBy(call.context, one), view);
      const patch = askedBy(call.body, () => object && shown(object), [
        "id",
        "name",
        "vni",
        "subnet",
        "internal",
        "kubernetes",
      ]);
      if (patch.encrypted === false && object?.keys && !patch.cancelEncryption) {
        throw new ApiProblem("invalid-value", '"encrypted" cannot be changed back to false', {
          field: "/encrypted",
        });
      }
      const giveUp = patch.giveUp?.map((node) => found.node(node, { field: "/giveUp" }).id);
      if (patch.cancelEncryption && (patch.encrypted || giveUp?.length)) {
        throw new ApiProblem(
          "invalid-value",
          '"cancelEncryption" cannot be combined with "encrypted" or "giveUp"',
          { field: "/cancelEncryption" },
        );
      }
      if (object && giveUp && call.query.force !== "true") {
        requireHarmlessSkip(view, object, giveUp);
      }
      const warnings = [
        ...object && patch.encrypted ? switchoverWarnings(view, object, grantOf(call.context)) : [],
        ...(patch.giveUp ?? []).map(formatSkipWarning),
        ...[formatDroppedPrefixes(object?.shareLabels, patch.shareLabels ?? undefined) ?? []]
          .flat(),
      ];
      const update = {
        id,
        ...(giveUp && { giveUp }),
        ...(patch.cancelEncryption && { cancelEncryption: true }),
        ...changesOf(withNodeIds({ ...intervalIn(patch), ...patch }, found)),
        ...onBehalfOf(call.context),
      };
      const asked = found.mergesInState ? { ...update, ...found.revisionAsked() } : {
        ...mergeNetworkUpdate(object ?? { labels: {}, allowedNodes: "any" }, update),
        ...found.revisionFor(object),
      };
      assertWithinLimits(call, { kind: "network.update", body: asked });
      await requireUnused(call, {
        command: { kind: "network.update", body: asked },
        prefixes: closingOfGrowth(view.state, object, patch.addedSubnets),
      });
      const advice = await adviseSubnets(call, { kind: "network.update", body: asked });
      const body = { ...asked, ...advice.fields };
      const names = { found, fieldOf: idFromPath };
      const value = patch.encrypted && (!object?.keys || object.switchover?.isCancelled)
        ? doneOf(await call.context.control.leader().encryptNetwork(originOf(call), body), names)
        : await submit(call, { kind: "network.update", body }, names);
      const network = valueOf("network.update", value);
      warnings.push(...advice.warningsFor(network));
      return {
        body: { ...shown(network), ...(warnings.length > 0 && { warnings }) },
        revision: network.revision,
      };
    }),
});

const rotateNetwork = clusterRoute({
  method: "POST",
  path: "/v1/networks/{network}/rotate",
  operationId: "rotateNetwork",
  summary: "Rotate an encrypted network's key now; hosts switch one by one, without packet loss",
  access: "operator",
  scope: "networks",
  status: 200,
  conditional: "if-match",
  problems: ["not-found", "not-encrypted", "revision-mismatch", "epoch-conflict"],
  body: nothing,
  query: noQuery,
  reply: networkView,
  handle: async (call) => {
    const { control } = call.context;
    const view = await control.leader().read();
    const { state } = view;
    const found = new Found(view, call);
    const { id, object } = found.network(call.param, IN_PATH);
    // A new key undoes no change, so the leader's check is enough.
    if (object !== undefined && (call.ifRevision ?? object.revision) !== object.revision) {
      throw new ApiProblem("revision-mismatch", `${object.name} has changed. Read it again`, {
        details: { revision: object.revision },
      });
    }
    const outcome = await control.leader().rotateNetwork({ ...originOf(call), networkId: id });
    const network = valueOf("network.rotate", doneOf(outcome, { found, fieldOf: () => null }));
    return answerOf(networkSeenBy(call.context, network), state);
  },
});

const deleteNetwork = clusterRoute({
  method: "DELETE",
  path: "/v1/networks/{network}",
  operationId: "deleteNetwork",
  summary: "Delete a network; without `force`, it must have no endpoints",
  access: "operator",
  scope: "networks",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "in-use", "upgrade-needed"],
  body: nothing,
  query: networkDeletionQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { id } = found.network(call.param, IN_PATH);
    await submit(call, {
      kind: "network.delete",
      body: { id, ...found.revisionAsked(), ...(call.query.force === "true" && { force: true }) },
    }, { found, fieldOf: idFromPath });
    return { body: undefined };
  },
});

/** `/v1/networks`. */
export const networkRoutes: readonly Route<ClusterContext>[] = [
  createNetwork,
  listNetworks,
  listJoinableNetworks,
  listClosingPrefixes,
  getNetworkExistence,
  getNetwork,
  previewSwitchover,
  updateNetwork,
  rotateNetwork,
  deleteNetwork,
];

/** An answer that is the same for a retry: it has nothing of the network's hosts. */
function answerOf(network: Network, state: View["state"]): Answer<NetworkView> {
  return { body: viewOf(network, state, []), revision: network.revision };
}

function presentViewOf(network: Network, view: View): NetworkView {
  const routeCount = view.state.routeCount(network.id);
  const serviceCount = view.state.services(network.id).length;
  const ruleCount = view.state.rules(network.id).length;
  const addresses = view.state.addressShortageOf(network);
  const mtuReduction = mtuReductionOf(network, view);
  const hasLimits = connectionLimitsOf(network).length > 0;
  const older = network.records || hasLimits ? hostsBelow(Level.tenants, view.state, network) : [];
  // A limited operator's copy of the network does not say whose limits they are.
  const unlimited = view.state.networks.get(network.id)?.operatorConnectionLimits
    ? hostsBelow(Level.workloads, view.state, network)
    : hasLimits
    ? older
    : [];
  // Records are often added before the first workload starts.
  const unresolvedRecords = network.records && view.state.nodesOfNetwork(network.id).length > 0
    ? unresolvedRecordsOf(view.state, network)
    : [];
  const unlisted = network.shareLabels ? hostsBelow(Level.applications, view.state, network) : [];
  const unlogged = network.logConnections ? hostsBelow(Level.workloads, view.state, network) : [];
  return {
    ...liveViewOf(network, view),
    ...(view.state.devices.has(network.id) &&
      { devices: new DeviceViews(view, network.id).summary() }),
    ...(routeCount > 0 && { routeCount }),
    ...(serviceCount > 0 && { serviceCount }),
    ...(ruleCount > 0 && { ruleCount }),
    ...(addresses && { addresses }),
    ...(mtuReduction && { mtuReduction }),
    ...(unresolvedRecords.length > 0 && { unresolvedRecords: [...unresolvedRecords] }),
    ...(older.length > 0 && network.records && { recordsIgnoredBy: older }),
    ...(unlimited.length > 0 && { limitsIgnoredBy: unlimited }),
    ...(unlisted.length > 0 && { labelsIgnoredBy: unlisted }),
    ...(unlogged.length > 0 && { logIgnoredBy: unlogged }),
  };
}

/** A reduction that stays above what the underlay carries changes no interface, and is not shown. */
function mtuReductionOf(network: Network, view: View): NetworkView["mtuReduction"] {
  if (network.mtuReduction === undefined) return undefined;
  const { state } = view;
  const former = { ...network, mtuBytes: network.mtuReduction.formerMtuBytes };
  const formerMtuBytes = state.mtuBytesOf(former) ?? 0;
  if (formerMtuBytes <= (state.mtuBytesOf(network) ?? 0)) return undefined;
  const waitsFor = view.mtuWaitsFor(network.id)
    .flatMap((id) => state.nodes.get(id)?.facts.hostname ?? []).sort();
  return waitsFor.length === 0 ? undefined : { formerMtuBytes, waitsFor };
}

function liveViewOf(network: Network, view: View): NetworkView {
  const effectiveMtuBytes = view.state.mtuBytesOf(network);
  return {
    ...viewOf(network, view.state, view.members(network.id), view.waitsFor(network)),
    ...(effectiveMtuBytes !== null && { effectiveMtuBytes }),
  };
}

function viewOf(
  network: Network,
  state: View["state"],
  members: readonly MemberReport[],
  waitsFor: readonly Id[] = [],
): NetworkView {
  const encrypted = isEncryptedNetwork(network);
  const { step = "done", givenUp = [], isCancelled } = network.switchover ?? {};
  const hostnames = (ids: readonly Id[]): string[] =>
    ids.flatMap((id) => state.nodes.get(id)?.facts.hostname ?? []).sort();
  const { id, name, vni, subnet, labels, mtuBytes, allowedNodes, unguardedNodes, keys } = network;
  const { internal, kubernetes, operatorConnectionLimits, createdAtMs, revision } = network;
  return {
    id,
    name,
    vni,
    subnet,
    labels,
    mtuBytes,
    allowedNodes: allowedNodesOf(allowedNodes),
    unguardedNodes,
    internal,
    encrypted,
    encryption: encrypted && keys !== null ? encryptionView(keys, state, members) : null,
    ...((step !== "done" || givenUp.length > 0) &&
      {
        switchover: {
          step,
          waitsFor: hostnames(waitsFor),
          givenUp: hostnames(givenUp),
          ...(isCancelled && { cancelling: true }),
        },
      }),
    ...(kubernetes !== undefined && { kubernetes }),
    ...optionsOf(network),
    ...(operatorConnectionLimits && { operatorConnectionLimits }),
    set: network.set,
    ...(network.exclusive && { exclusiveSet: setsOf(network)[0] }),
    createdAt: formatTime(createdAtMs),
    revision,
  };
}

/** The client's request has `encrypted` where the command has secrets. */
const fieldOfCreation: FieldNames = (field) =>
  field.startsWith("/encryption") ? "/encrypted" : field;
