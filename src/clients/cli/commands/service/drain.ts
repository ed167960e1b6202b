import { type Id, quote } from "../../../../base/mod.ts";
import { listed } from "../../../../health/mod.ts";
import type { DrainView, ServiceView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { isAway, pause, poll } from "../../api/poll.ts";
import { argument, command, flag, option } from "../../command.ts";
import { formatDurationMs } from "../../duration.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, duration, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { type Names, namesOf } from "../network/endpoint_rows.ts";

/** How long a drain waits by default. */
const TIMEOUT_MS = 30_000;
/** How long to wait before the next look, beside the pause of `poll`. Each look has every host read its connections. */
const LOOK_MS = 500;

/** `agent service drain` */
export const drain = command("drain", {
  brief: "Take a replica out, and wait until its connections have ended.",
  description:
    "Returns when no host sends the replica new connections, and its open ones have ended. At the deadline the command fails, " +
    "and names what is left. The replica stays drained until it stops, is renamed, or gets --undo. A worker can drain its own replicas.",
  examples: [
    "agent service drain web-1.shop",
    "agent service drain web-1.shop --timeout 5m",
    "agent service drain web-1.shop --undo",
  ],
  parameters: {
    ...client,
    replica: argument(
      text("REPLICA"),
      "The replica's name, NAME.NETWORK, its address, or the id of its endpoint.",
    ),
    timeoutMs: option("--timeout", duration, "How long to wait; by default 30s."),
    undo: flag("--undo", "Give it connections again."),
  },
  run: async (ports, { runDir, format, replica, timeoutMs = TIMEOUT_MS, undo }) => {
    const agent = await clusterClient(ports, runDir);
    const known = await readKnown(agent);
    const { services, names } = known;
    const id = findReplica(known, replica);
    await agent.setDrain(id, { isDrained: !undo });
    if (undo) {
      print(
        ports,
        format,
        { isDrained: false, hosts: [] },
        () => `${replica} gets connections again.\n`,
      );
      return EXIT_CODES.ok;
    }
    for (const { name } of services.filter((one) => isLastBackend(one, id))) {
      note(ports, `No other replica of ${name} is ready, so its clients may be refused.`);
    }
    const deadlineMs = performance.now() + timeoutMs;
    let silentNodes: readonly Id[] = [];
    const look = async (): Promise<string> => {
      const view = await agent.drain(id);
      silentNodes = view.silentNodes ?? [];
      if (view.isDrained) return formatUsers(view.hosts, names);
      const { replicas } = await readKnown(agent);
      if (replicas.some((one) => one.endpointId === id)) {
        throw new CommandError(
          EXIT_CODES.failed,
          `The drain of ${replica} was undone, or the replica has started again`,
        );
      }
      return "";
    };
    const left = await poll(ports, replica, async (say) => {
      const users = await look().catch(usersAfter);
      if (users === "" || performance.now() >= deadlineMs) return users;
      say(users);
      await pause(LOOK_MS);
      return null;
    });
    if (left !== "") {
      throw new CommandError(
        EXIT_CODES.failed,
        `${replica} is still in use after ${
          formatDurationMs(timeoutMs)
        }: ${left}. It stays drained: repeat the command to wait longer, or add --undo`,
      );
    }
    if (silentNodes.length > 0) {
      const hosts = listed(silentNodes.map((one) => names.get(one) ?? one).sort());
      note(
        ports,
        `Not asked, because unreachable: ${hosts}. A host that runs without its agent still uses the replica.`,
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

/** A replica that has ended has no users. The deadline also holds while no manager answers. */
function usersAfter(error: unknown): string {
  if (error instanceof RefusedError && error.problem.code === "not-found") return "";
  if (isAway(error)) return "no manager answers";
  throw error;
}

function isLastBackend({ replicas }: ServiceView, id: Id): boolean {
  return replicas.filter(({ isBackend }) => isBackend).map(({ endpointId }) => endpointId)
    .join() === id;
}

/** What the caller can see of the replicas. */
interface Known {
  readonly services: readonly ServiceView[];
  readonly names: Names;
  readonly replicas: readonly {
    readonly endpointId: Id;
    readonly ip: string;
    readonly name: string | null;
    readonly network: string | undefined;
    readonly host: string | undefined;
  }[];
  /** For a replica that is not among them. */
  readonly lack: (wanted: string) => string;
}

/** A worker may not list services. It knows its own workloads. */
async function readKnown(agent: AgentClient): Promise<Known> {
  try {
    return await readCluster(agent);
  } catch (error) {
    if (!(error instanceof RefusedError) || error.problem.code !== "not-permitted") throw error;
    return await readOwn(agent);
  }
}

async function readCluster(agent: AgentClient): Promise<Known> {
  const [services, networks, nodes] = await Promise.all([
    agent.services(),
    agent.networks(),
    agent.nodes(),
  ]);
  const names = namesOf(networks, nodes);
  const replicas = services.flatMap(({ networkId, replicas }) =>
    replicas.map((one) => ({ ...one, network: names.get(networkId), host: names.get(one.nodeId) }))
  );
  const lack = (wanted: string): string =>
    `No service has a replica ${wanted}: see \`agent service ls\``;
  return { services, names, replicas, lack };
}

async function readOwn(agent: AgentClient): Promise<Known> {
  const [{ nodeId, hostname }, attachments] = await Promise.all([
    agent.status(),
    agent.attachments(),
  ]);
  const replicas = attachments.flatMap(({ name, interfaces }) =>
    interfaces.map(({ endpointId, ip, networkName }) => ({
      endpointId,
      ip,
      name,
      network: networkName,
      host: hostname,
    }))
  );
  const lack = (wanted: string): string =>
    `${hostname} has no workload ${wanted}, and a worker drains only its own: run the command on the replica's host, or on a manager`;
  return { services: [], names: new Map([[nodeId, hostname]]), replicas, lack };
}

function findReplica({ replicas, lack }: Known, wanted: string): Id {
  const found = new Map(
    replicas.filter(({ endpointId, ip, name, network }) =>
      [endpointId, ip, name, name && `${name}.${network}`].includes(wanted)
    ).map(({ endpointId, ip, host }) => [endpointId, `${ip} on ${host}`]),
  );
  const [id] = found.keys();
  if (id !== undefined && found.size === 1) return id;
  throw new CommandError(
    EXIT_CODES.failed,
    id === undefined
      ? lack(quote(wanted))
      : `Several replicas are called ${wanted}. Name one by its address: ${
        [...found.values()].join(", ")
      }`,
  );
}

function formatUsers(hosts: DrainView["hosts"], names: Names): string {
  return hosts.map(({ nodeId, use }) => {
    const host = names.get(nodeId) ?? nodeId;
    if (use === null) return `${host} does not confirm the drain`;
    if (use.isChosen) return `${host} still sends it new connections`;
    return `${host} has ${use.connections} open connection${use.connections === 1 ? "" : "s"}`;
  }).sort().join(", ");
}
