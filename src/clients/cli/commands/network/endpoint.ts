import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  group,
  option,
  optionalArgument,
  severalArguments,
} from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { print } from "../../print.ts";
import { aliases, publish } from "../../published_port.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";
import { ENDPOINT_HEADINGS, endpointRow, namesOf } from "./endpoint_rows.ts";

const add = command("add", {
  brief: "Reserve an endpoint for a later workload.",
  examples: ["agent endpoint add shop --name web --ip 10.64.0.10"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Id or name."),
    name: option("--name", text("NAME"), "Its name, unique in the network."),
    aliases,
    publish,
    ip: option("--ip", text("ADDRESS"), "Its address; by default the next free one."),
    mac: option("--mac", text("MAC"), "Its MAC address; by default it follows from the IP."),
    node: option("--node", text("NODE"), "Id or hostname; by default this host."),
  },
  run: async (ports, { runDir, format, network, ...chosen }) => {
    const agent = await clusterClient(ports, runDir);
    const endpoint = await agent.createEndpoint(network, chosen);
    print(ports, format, endpoint, () => `${endpoint.id}  ${endpoint.ip}\n`);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List endpoints.",
  examples: ["agent endpoint ls", "agent endpoint ls shop --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Id or name; by default all networks."),
  },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const networks = network === undefined
      ? await agent.networks()
      : [await agent.network(network)];
    const lists = await Promise.all(networks.map(({ id }) => agent.endpoints(id)));
    const endpoints = lists.flat();
    const nodes = format === "json" ? [] : await agent.nodes();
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

const rm = command("rm", {
  brief: "Delete endpoints; a workload that is attached loses its interface.",
  examples: ["agent endpoint rm 4rv3kz2mpoc5h7aq6utn2wbxye"],
  parameters: { ...client, endpoints: severalArguments(reference("ENDPOINT"), "Ids.") },
  run: async (ports, { runDir, format, endpoints }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, endpoints, (endpoint) => agent.deleteEndpoint(endpoint));
  },
});

/** `agent endpoint …` */
export const endpoint = group("endpoint", {
  brief: "Reserve, list and delete endpoints.",
  examples: ["agent endpoint ls shop"],
  commands: [add, ls, rm],
});
