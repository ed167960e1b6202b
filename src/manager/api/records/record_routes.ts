import type { Network } from "../../../model/mod.ts";
import type { Route } from "../../../protocol/http/mod.ts";
import type { Page, RecordView } from "../../../protocol/schema/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  recordPage,
  recordPageQuery,
  recordQuery,
  recordRequest,
  recordView,
} from "../../../protocol/schema/records/record.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { valueOf } from "../../state/mod.ts";
import { type ClusterContext, clusterRoute, Found, submit } from "../cluster_context.ts";
import type { View } from "../control.ts";
import { visibleNetworks } from "../limited_operators.ts";
import { pageOf, type PageQuery } from "../page.ts";
import { TargetNames, withSpokesInFull } from "./record_targets.ts";
import { warningsOfChange } from "./record_warnings.ts";

const PATH = "/v1/networks/{network}/records";
const IN_PATH = { in: "path", field: "network" } as const;

const setRecord = clusterRoute({
  method: "POST",
  path: PATH,
  operationId: "setRecord",
  summary: "Create a DNS record, or replace its target",
  access: "operator",
  scope: "cluster",
  status: 201,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "quota-exceeded", "upgrade-needed"],
  body: takingBack(recordRequest, recordView, "networkId"),
  query: noQuery,
  reply: recordView,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { state } = found.view;
    const network = found.must(found.network(call.param, IN_PATH).object);
    const [{ name, to } = call.body] = withSpokesInFull(state, network, [call.body]);
    const value = await submit(call, {
      kind: "record.set",
      body: { networkId: network.id, name, to, ...found.tagAsked() },
    }, { fieldOf: (field) => field === "/networkId" ? null : field });
    const record = valueOf("record.set", value);
    const warnings = warningsOfChange(state, network, record);
    return { body: { ...record, ...(warnings.length > 0 && { warnings }) } };
  },
});

const LIST = {
  method: "GET",
  access: "operator",
  scope: "networks",
  status: 200,
  body: nothing,
  query: recordPageQuery,
  reply: recordPage,
} as const;

const listRecords = clusterRoute({
  ...LIST,
  path: PATH,
  operationId: "listRecords",
  summary: "List a network's DNS records",
  problems: ["not-found"],
  isTagged: true,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    return {
      body: pageOfRecords(found.view.state, [network], call.query),
      revision: found.view.state.tagOf(network, "records"),
    };
  },
});

const listAllRecords = clusterRoute({
  ...LIST,
  path: "/v1/records",
  operationId: "listAllRecords",
  summary: "List the DNS records of all networks",
  problems: [],
  handle: async ({ context, query }) => {
    const { state } = await context.control.leader().read();
    return { body: pageOfRecords(state, [...visibleNetworks(context)], query) };
  },
});

const deleteRecord = clusterRoute({
  method: "DELETE",
  path: PATH,
  operationId: "deleteRecord",
  summary: "Delete a DNS record",
  access: "operator",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "in-use", "revision-mismatch", "upgrade-needed"],
  body: nothing,
  query: recordQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { id: networkId } = found.network(call.param, IN_PATH);
    const body = { networkId, name: call.query.name, ...found.tagAsked() };
    await submit(call, { kind: "record.delete", body }, { found, fieldOf: () => null });
    return { body: undefined };
  },
});

/** `/v1/records` and `/v1/networks/{network}/records`. */
export const recordRoutes: readonly Route<ClusterContext>[] = [
  setRecord,
  listRecords,
  listAllRecords,
  deleteRecord,
];

function pageOfRecords(
  state: View["state"],
  networks: readonly Network[],
  query: PageQuery,
): Page<RecordView> {
  const all = networks.values().flatMap((network) =>
    (network.records ?? []).map((record) => ({
      id: `${network.id}.${record.name}`,
      network,
      record,
    }))
  );
  const names = new Map<Network, TargetNames>();
  return pageOf(all, query, ({ network, record }) => {
    const missingTarget = names.getOrInsertComputed(network, () => new TargetNames(state, network))
      .missingTargetOf(record);
    return { networkId: network.id, ...record, ...(missingTarget && { missingTarget }) };
  });
}
