import type { Id } from "../../../../base/mod.ts";
import { listed } from "../../../../health/mod.ts";
import type { DrainView, ServiceView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { isAway, pause, poll } from "../../api/poll.ts";
import { argument, command, flag, optionWithDefault } from "../../command.ts";
import { formatDurationMs } from "../../duration.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, duration, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import type { Names } from "../network/endpoint_rows.ts";
import { findReplica, readReplicas, type ReplicaEndpoint } from "./replicas.ts";

/** How long to wait before the next look, beside the pause of `poll`. Each look has every host read its connections. */
const LOOK_MS = 500;

/** How long the hosts get to confirm a reset. */
const RESET_MS = 5_000;

/** `agent service drain` */
export const drain = command("drain", {
  brief: "Take a replica out of service and wait for its connections to close.",
  description:
    "Waits until no host sends new connections to the replica, and its existing connections " +
    "have closed. On timeout, the command fails and lists what remains.\n\n" +
    "The replica stays drained until it stops, is renamed, or is restored with --undo. A " +
    "worker can drain its own replicas.",
  examples: [
    "agent service drain web-1.shop",
    "agent service drain web-1.shop --timeout 5m --reset",
    "agent service drain web-1.shop --undo",
  ],
  parameters: {
    ...client,
    replica: argument(
      text("REPLICA"),
      "Unique DNS name, address or endpoint ID of the replica. A container is drained on all " +
        "its networks.",
    ),
    timeoutMs: optionWithDefault("--timeout", duration, "How long to wait.", "30s"),
    resets: flag("--reset", "Reset any connections that remain after the timeout."),
    undo: flag("--undo", "Put the replica back into service."),
  },
  run: async (ports, { runDir, format, replica, timeoutMs, undo, resets }) => {
    if (undo && resets) {
      throw new CommandError(EXIT_CODES.usage, "--reset cannot be combined with --undo");
    }
    const agent = await clusterClient(ports, runDir);
    const known = await readReplicas(agent);
    const { services, names } = known;
    const ids = await setDrains(agent, findReplica(known, replica), { isDrained: !undo });
    if (undo) {
      print(
        ports,
        format,
        { isDrained: false, hosts: [] },
        () => `${replica} is receiving connections again.\n`,
      );
      return EXIT_CODES.ok;
    }
    for (const { name } of services.filter((one) => ids.some((id) => isLastBackend(one, id)))) {
      note(ports, `No other replica of ${name} is ready, so its clients may be refused.`);
    }
    const silent = new Map<Id, readonly Id[]>();
    const look = async (id: Id): Promise<string> => {
      const view = await agent.drain(id);
      silent.set(id, view.silentNodes ?? []);
      if (view.isDrained) return formatUsers(view.hosts, names);
      const { endpoints } = await readReplicas(agent);
      if (endpoints.some((one) => one.id === id)) {
        throw new CommandError(
          EXIT_CODES.failed,
          `The drain of ${replica} was undone, or the replica restarted`,
        );
      }
      return "";
    };
    const waitUntil = (deadlineMs: number): Promise<string> =>
      poll(ports, replica, async (say) => {
        const all = await Promise.all(ids.map((id) => look(id).catch(usersAfter)));
        const users = [...new Set(all)].filter(Boolean).join(", ");
        if (users === "" || performance.now() >= deadlineMs) return users;
        say(users);
        await pause(LOOK_MS);
        return null;
      });
    let left = await waitUntil(performance.now() + timeoutMs);
    if (left !== "" && resets) {
      note(ports, `Resetting the remaining connections: ${left}.`);
      for (const id of ids) await agent.setDrain(id, { isDrained: true, resets }).catch(usersAfter);
      left = await waitUntil(performance.now() + RESET_MS);
    }
    const silentNodes = [...new Set([...silent.values()].flat())];
    if (left !== "") {
      throw new CommandError(
        EXIT_CODES.failed,
        `${replica} is still in use after ${formatDurationMs(timeoutMs)}: ${left}. ` +
          "It stays drained. Repeat the command to wait longer, or add --undo. " +
          (resets
            ? "A reset does not affect direct connections to the replica's address, or connections " +
              "from hosts older than 0.6.0"
            : "Use --reset to close the connections"),
      );
    }
    if (silentNodes.length > 0) {
      const hosts = listed(silentNodes.map((one) => names.get(one) ?? one).sort());
      note(
        ports,
        `Skipped unreachable hosts: ${hosts}. If only its agent is down, such a host keeps using the replica.`,
      );
    }
    print(
      ports,
      format,
      { isDrained: true, hosts: [], ...(silentNodes.length > 0 && { silentNodes }) },
      () => `${replica} is drained, and has no open connections.\n`,
    );
    return EXIT_CODES.ok;
  },
});

/** Returns the endpoints that the leader has taken. One before 0.6.0 refuses those on networks without the service. */
async function setDrains(
  agent: AgentClient,
  endpoints: readonly ReplicaEndpoint[],
  body: Pick<DrainView, "isDrained">,
): Promise<readonly Id[]> {
  const taken: Id[] = [];
  for (const endpoint of endpoints) {
    try {
      await agent.setDrain(endpoint.id, body);
      taken.push(endpoint.id);
    } catch (error) {
      const isNoReplica = error instanceof RefusedError && error.problem.code === "invalid-value";
      if (!isNoReplica || (taken.length === 0 && endpoint === endpoints.at(-1))) throw error;
    }
  }
  return taken;
}

/** A replica that has ended has no users. The deadline also holds while no manager answers. */
function usersAfter(error: unknown): string {
  if (error instanceof RefusedError && error.problem.code === "not-found") return "";
  if (isAway(error)) return "no manager is reachable";
  throw error;
}

function isLastBackend({ replicas }: ServiceView, id: Id): boolean {
  return replicas.filter(({ isBackend }) => isBackend).map(({ endpointId }) => endpointId)
    .join() === id;
}

function formatUsers(hosts: DrainView["hosts"], names: Names): string {
  return hosts.map(({ nodeId, use }) => {
    const host = names.get(nodeId) ?? nodeId;
    if (use === null) return `${host} has not confirmed the drain`;
    if (use.isChosen) return `${host} still sends it new connections`;
    return `${host} has ${use.connections} open connection${use.connections === 1 ? "" : "s"}`;
  }).sort().join(", ");
}
