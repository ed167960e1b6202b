import { isId } from "../../../../base/mod.ts";
import type { EndpointView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { repeatOnConflict } from "../../api/conflicts.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  optionalArgument,
  repeatedOption,
  severalArguments,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { print } from "../../print.ts";
import { aliases, publish } from "../../published_port.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";
import { ENDPOINT_HEADINGS, endpointRow, formatAddresses, namesOf } from "./endpoint_rows.ts";

const add = command("add", {
  brief: "Reserve an endpoint for a future workload.",
  examples: ["agent endpoint add shop --name web --ip 10.64.0.10"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Network name or ID."),
    name: option("--name", text("NAME"), "Endpoint name, unique within the network."),
    aliases,
    publish,
    ip: option("--ip", text("ADDRESS"), "IP address (default: the next free address)."),
    mac: option(
      "--mac",
      text("MAC"),
      "MAC address (default: derived from the IP address).",
    ),
    node: option("--node", text("NODE"), "Node hostname or ID (default: this host)."),
  },
  run: async (ports, { runDir, format, network, ...chosen }) => {
    const agent = await clusterClient(ports, runDir);
    const endpoint = await agent.createEndpoint(network, chosen);
    print(ports, format, endpoint, () => `${endpoint.id}  ${formatAddresses(endpoint)}\n`);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List endpoints.",
  examples: ["agent endpoint ls", "agent endpoint ls shop --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Network name or ID (default: all networks)."),
    kept: flag("--kept", "List the endpoints kept for stopped workloads instead."),
  },
  run: async (ports, { runDir, format, network, kept }) => {
    const agent = await clusterClient(ports, runDir);
    const networks = network === undefined
      ? await agent.networks()
      : [await agent.network(network)];
    const lists = kept
      ? (await agent.keptPlaces()).filter((one) => networks.some(({ id }) => id === one.networkId))
      : await Promise.all(networks.map(({ id }) => agent.endpoints(id)));
    const endpoints = lists.flat();
    const nodes = format === "json" ? [] : await agent.nodeNames();
    const names = namesOf(networks, nodes);
    print(
      ports,
      format,
      { items: endpoints, next: null },
      () =>
        formatTable(ENDPOINT_HEADINGS, endpoints.map((endpoint) => endpointRow(endpoint, names))),
    );
    return EXIT_CODES.ok;
  },
});

const BY = "ID, address, NAME or NAME.NETWORK";

const update = command("update", {
  brief: "Rename an endpoint or change its aliases.",
  examples: [
    "agent endpoint update web.shop --name www",
    "agent endpoint update web --network-alias front --rm-alias old",
  ],
  parameters: {
    ...client,
    endpoint: argument(reference("ENDPOINT"), `Endpoint ${BY}.`),
    name: option(
      "--name",
      text("NAME"),
      "New name of the endpoint. An empty value removes the name.",
    ),
    added: { ...aliases, brief: "Add an alias." },
    removed: repeatedOption(
      "--rm-alias",
      text("NAME"),
      "Remove an alias.",
    ),
  },
  run: async (ports, { runDir, format, endpoint, name, added, removed }) => {
    const agent = await clusterClient(ports, runDir);
    const id = await idOf(agent, endpoint);
    const renamed = name === undefined ? {} : { name: name || null };
    const after = await repeatOnConflict(async () => {
      if (added.length + removed.length === 0) return await agent.renameEndpoint(id, renamed, {});
      const before = await agent.endpoint(id);
      const aliases = [...new Set([...before.aliases, ...added]).difference(new Set(removed))];
      return await agent.renameEndpoint(id, { ...renamed, aliases }, {
        ifRevision: before.revision,
      });
    });
    print(
      ports,
      format,
      after,
      () => `${after.id}  ${[after.name ?? "-", ...after.aliases].join(", ")}\n`,
    );
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove endpoints, including those kept for stopped workloads.",
  description: "Attached workloads lose their interface.",
  examples: ["agent endpoint rm web.shop", "agent endpoint rm 4rv3kz2mpoc5h7aq6utn2wbxye"],
  parameters: {
    ...client,
    endpoints: severalArguments(reference("ENDPOINT"), `Endpoints, each given by ${BY}.`),
    force: flag(
      "--force",
      "Allow removing a spare endpoint or a Kubernetes node's endpoint. " +
        "The node's pods lose their interfaces.",
    ),
  },
  run: async (ports, { runDir, format, endpoints, force }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(
      ports,
      format,
      endpoints,
      async (endpoint) =>
        agent.deleteEndpoint(await idOf(agent, endpoint, { orKept: true }), { force }),
    );
  },
});

/** `agent endpoint …` */
export const endpoint = group("endpoint", {
  brief: "Reserve, list, rename and remove endpoints.",
  examples: ["agent endpoint ls shop"],
  commands: [add, ls, update, rm],
});

/** The id of the only endpoint that this text names. A worker may not list endpoints, so an id is not looked up. */
async function idOf(agent: AgentClient, given: string, { orKept = false } = {}): Promise<string> {
  if (isId(given)) return given;
  const names = namesOf(await agent.networks(), []);
  const longName = ({ name, networkId }: EndpointView): string => `${name}.${names.get(networkId)}`;
  const fits = (one: EndpointView): boolean =>
    one.ip === given || one.ip6 === given.toLowerCase() ||
    (one.name !== null && [one.name, longName(one)].includes(given.toLowerCase()));
  let fitting = (await agent.allEndpoints()).filter(fits);
  // An older leader refuses the question.
  if (fitting.length === 0 && orKept) {
    fitting = (await agent.keptPlaces().catch(() => [])).filter(fits);
  }
  const [found, ...others] = fitting;
  if (found !== undefined && others.length === 0) return found.id;
  throw new CommandError(
    EXIT_CODES.failed,
    found === undefined
      ? `There is no endpoint "${given}". Run \`agent endpoint ls\` to list endpoints`
      : `"${given}" matches several endpoints. Use ` +
        `${fitting.slice(0, 5).map((one) => one.isKept ? one.ip : longName(one)).join(" or ")}`,
  );
}
