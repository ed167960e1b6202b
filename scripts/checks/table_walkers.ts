/**
 * The rule that a change costs what it changes, as a pure check: only the files below may pass over a whole table of
 * `src/base/tables`, and each only as often as it says. `tests/sim/changes/visits_test.ts` counts what a change really reads.
 *
 * Before you add a row, look for a view or an index in `src/protocol/endpoints/indexes.ts`. A walk on the way of every change is
 * right only if its table is short.
 *
 * @module
 */
import { isTest, type SourceFile } from "./layers.ts";

const ON_REQUEST = "a person or a program has asked for it";
const RARE = "a rare command, or the words of a refusal";
const OF_ONE_HOST = "the endpoints of one host, or of one port";

/** How many walks each file has, and why that is right. */
export const walkers: Readonly<Record<string, readonly [walks: number, why: string]>> = {
  "src/host/api/shown_projection.ts": [1, ON_REQUEST],
  "src/host/devices/device_requests.ts": [1, ON_REQUEST],
  "src/host/discovery/mounts/omitted_containers.ts": [3, "a network that a proxy's socket lacks"],
  "src/host/liveness/network_echoes.ts": [2, "the groups of replicas, which it only copies"],
  "src/host/names/group_clashes.ts": [1, "the clashes alone"],
  "src/host/names/server/bypasses.ts": [1, "the clients that get round a service alone"],
  "src/host/names/server/clashes.ts": [1, "the clashes alone"],
  "src/host/offline/kept/grants.ts": [1, "the endpoints that have changed"],
  "src/host/trace/own_world.ts": [1, ON_REQUEST],
  "src/host/workloads/aliases.ts": [
    1,
    "a container with many aliases, before a leader has answered",
  ],
  "src/host/workloads/offline_outlook.ts": [1, ON_REQUEST],
  "src/kernel/devices/live_tunnel.ts": [1, "the full pass"],
  "src/kernel/filters/sender_elements.ts": [
    2,
    "the hosts, and the elements of a set, which it hands on",
  ],
  "src/kernel/filters/vxlan_filter.ts": [1, "the peers of the tunnel"],
  "src/kernel/networks/plan_entries.ts": [
    3,
    "the full pass, and the hosts of a network with multicast",
  ],
  "src/kernel/rules/groups.ts": [1, "the ways in which groups overlap"],
  "src/manager/api/routes/endpoint_routes.ts": [1, ON_REQUEST],
  "src/manager/api/routes/refused_connections.ts": [1, ON_REQUEST],
  "src/manager/api/routes/route_routes.ts": [1, ON_REQUEST],
  "src/manager/api/routes/route_target.ts": [1, ON_REQUEST],
  "src/manager/api/routes/rule_subjects.ts": [1, ON_REQUEST],
  "src/manager/api/spec/spec_routes.ts": [1, ON_REQUEST],
  "src/manager/api/spec/spec_warnings.ts": [1, ON_REQUEST],
  "src/manager/api/target_route.ts": [1, ON_REQUEST],
  "src/manager/cluster/check/traces.ts": [1, ON_REQUEST],
  "src/manager/cluster/nodes/readiness/absences.ts": [1, "a new leader, or a new format level"],
  "src/manager/state/cluster_state.ts": [2, ON_REQUEST],
  "src/manager/state/networks/allowed.ts": [2, RARE],
  "src/manager/state/networks/choose_address.ts": [1, OF_ONE_HOST],
  "src/manager/state/networks/endpoint_set.ts": [1, "it makes the table"],
  "src/manager/state/networks/endpoints.ts": [1, OF_ONE_HOST],
  "src/manager/state/networks/kept_places.ts": [1, "a subnet that has no free address"],
  "src/manager/state/networks/networks.ts": [2, RARE],
  "src/manager/state/networks/port_index.ts": [2, OF_ONE_HOST],
  "src/manager/state/networks/published_ports.ts": [1, OF_ONE_HOST],
  "src/manager/state/networks/spares.ts": [
    2,
    "the endpoints of one host, and the words of a refusal",
  ],
  "src/manager/state/nodes/eviction.ts": [1, OF_ONE_HOST],
  "src/manager/state/nodes/nodes.ts": [1, OF_ONE_HOST],
  "src/manager/state/nodes/worker_quota.ts": [1, OF_ONE_HOST],
  "src/manager/state/projection/project.ts": [1, OF_ONE_HOST],
  "src/manager/state/projection/project_ingress.ts": [
    1,
    "the endpoints of one host that have ports",
  ],
  "src/manager/state/services/services.ts": [2, RARE],
  "src/manager/state/spokes/conversion.ts": [1, RARE],
  "src/manager/state/tables.ts": [1, RARE],
  "src/protocol/endpoints/indexes.ts": [1, "the hosts of a network"],
  "src/protocol/spokes/projection_order.ts": [1, "it reads only the spoke's own part"],
};

/** A call of `walk`, the changes from nothing, or the whole list of one of the leader's sets. */
const WALK = /(?<![\w.#])walk[()]|\bchangesBetween\(\s*null\b|\.ordered\(\)/g;

/** All violations, one sentence each. */
export function checkTableWalkers(
  files: readonly SourceFile[],
  allowed: typeof walkers = walkers,
): string[] {
  const counts = new Map(
    files.filter(({ path }) => /^src\/(?!base\/tables\/)/.test(path) && !isTest(path))
      .map(({ path, text }) => [path, text.match(WALK)?.length ?? 0]),
  );
  return [...new Set([...counts.keys(), ...Object.keys(allowed)])].flatMap((path) => {
    const [found, listed] = [counts.get(path) ?? 0, allowed[path]?.[0] ?? 0];
    return found === listed
      ? []
      : `${path} walks a whole table ${found} times, and scripts/checks/table_walkers.ts lists ${listed}`;
  });
}
