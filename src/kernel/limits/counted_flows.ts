/**
 * Takes out of a count what no workload has open. The kernel counts every entry of the connection table that is not in
 * `TIME_WAIT` or `CLOSE`, so these entries need help:
 *
 * | entry                                         | would count for | remedy                                    |
 * |-----------------------------------------------|-----------------|-------------------------------------------|
 * | of a workload that has lost its interface     | 5 days          | it is deleted                             |
 * | closed by the workload, but not by the server | 1 or 2 minutes  | it is marked as closed, and keeps working |
 * | a SYN without an answer                       | 2 minutes       | it expires early                          |
 *
 * Each function here reads the whole connection table.
 */
import type { Slicer } from "../../base/mod.ts";
import {
  Connection,
  deleteFlow,
  dumpFlowStates,
  type FlowState,
  markFlowClosed,
  NetlinkError,
  type Request,
  setFlowTimeout,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";
import { type EgressPlace, openPlace } from "./sources.ts";
import { UNANSWERED_SECONDS } from "./table.ts";

/** Maximum number of requests that are sent without a pause. */
const BATCH_SIZE = 256;

/** The connection table of one place. */
export interface FlowTable {
  readonly host: Host;
  readonly slicer: Slicer;
  readonly place: EgressPlace;
}

/** Deletes the flows that these addresses have opened. @throws {NetlinkError} */
export async function deleteFlowsFrom(
  table: FlowTable,
  addresses: ReadonlySet<string>,
): Promise<void> {
  const flows = await readFlowsFrom(table, addresses);
  await send(table, flows, deleteFlow);
  if (table.place === "host") return;
  // The host translates the gateway's flows again, and has a second entry for each.
  await send(
    { ...table, place: "host" },
    flows.filter(({ source, answeredTo }) => !answeredTo.equals(source)),
    (flow) => deleteFlow({ ...flow, source: flow.answeredTo, sourcePort: flow.answeredToPort }),
  );
}

/**
 * Stops counting the connections that these addresses have closed. The kernel cannot tell whether such a client still waits for
 * data, so the entries stay. It also shortens unanswered SYNs that have no timeout policy.
 *
 * @returns the flows that counted before the call
 * @throws {NetlinkError}
 */
export async function releaseClosedFlows(
  table: FlowTable,
  addresses: ReadonlySet<string>,
): Promise<readonly FlowState[]> {
  const flows = await readFlowsFrom(table, addresses);
  await send(table, flows.filter(({ phase }) => phase === "closing"), markFlowClosed);
  await send(
    table,
    flows.filter((one) => one.phase === "opening" && one.timeoutSeconds > UNANSWERED_SECONDS),
    (flow) => setFlowTimeout(flow, UNANSWERED_SECONDS),
  );
  return flows.filter(({ phase }) => phase !== "closed");
}

async function readFlowsFrom(
  table: FlowTable,
  addresses: ReadonlySet<string>,
): Promise<readonly FlowState[]> {
  using stack = new DisposableStack();
  const dump = dumpFlowStates(({ source }) => addresses.has(`${source}`));
  try {
    return await connect(stack, table)?.dumpInParts(dump, () => table.slicer.pause()) ?? [];
  } catch (error) {
    // The kernel has no nf_conntrack_netlink, without which the limits still work.
    if (error instanceof NetlinkError && error.code === "EINVAL") return [];
    throw error;
  }
}

async function send(
  table: FlowTable,
  flows: readonly FlowState[],
  requestFor: (flow: FlowState) => Request,
): Promise<void> {
  if (flows.length === 0) return;
  using stack = new DisposableStack();
  const connection = connect(stack, table);
  for (let start = 0; connection !== null && start < flows.length; start += BATCH_SIZE) {
    for (const error of connection.batch(flows.slice(start, start + BATCH_SIZE).map(requestFor))) {
      // ENOENT: the flow has just ended by itself.
      if (error !== null && error.code !== "ENOENT") throw error;
    }
    await table.slicer.pause();
  }
}

/** Null: the host has no gateway. */
function connect(stack: DisposableStack, { host, place }: FlowTable): Connection | null {
  const namespace = stack.adopt(openPlace(host, place), (one) => one?.close());
  return namespace &&
    stack.adopt(new Connection(host.openNftTransport(namespace)), (one) => one.close());
}
