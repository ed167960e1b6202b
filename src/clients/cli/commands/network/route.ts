import type { RouteView } from "../../../../protocol/schema/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  optionalArgument,
  severalArguments,
  type Value,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { namesOf } from "./endpoint_rows.ts";
import { formatRoutes } from "./route_text.ts";

/** A bare address is a prefix of its own, as for `ip route`. The leader checks the rest. */
const prefix: Value<string> = {
  metavar: "PREFIX",
  read: (text) => {
    if (text === "") throw new SyntaxError("the prefix is empty");
    if (text === "default") return "0.0.0.0/0";
    return /^[0-9.]+$/.test(text) ? `${text}/32` : text;
  },
};

const network = argument(reference("NETWORK"), "Id or name.");

const add = command("add", {
  brief: "Route a prefix to a workload or a host.",
  description:
    "Allows an endpoint to route a prefix, and gives all others on the network that route. The route is bound " +
    "to the endpoint's name and host, and is down while there is no such endpoint. A host that is itself on the network reaches " +
    "the prefix only by it, except where it has a route of its own. So the command is refused while such a host would lose a name server or a connection. Repeating the command is no error.",
  examples: [
    "agent route add shop 192.168.7.0/24 --via host2",
    "agent route add shop 192.168.7.0/24 --via host3 --standby",
    "agent route add shop 10.200.7.0/24 --via host4 --to 192.168.1.0/24",
    "agent route add shop 172.20.0.0/16 --via vpn",
    "agent route add shop 172.20.0.0/16 --via vpn --node host3",
  ],
  parameters: {
    ...client,
    network,
    prefix: argument(prefix, "The addresses behind the endpoint, or one address."),
    via: option(
      "--via",
      text("NAME"),
      "A workload's name, or a host that has run `agent host attach`.",
    ),
    node: option(
      "--node",
      reference("NODE"),
      "The workload's host; then the workload need not run yet. Without --via: that host itself.",
    ),
    to: option(
      "--to",
      prefix,
      "The real prefix of the host's LAN. The host maps the route's prefix to it one to one, so several LANs can have the same addresses.",
    ),
    keepsSource: flag(
      "--keep-source",
      "Connections into a host's LAN keep their source address. Its machines then need a route back.",
    ),
    standby: flag(
      "--standby",
      "Add a further router to the route. It takes over when the active one fails.",
    ),
    force: flag("--force", "Also if hosts use machines in the prefix, and would lose them."),
  },
  run: async (ports, { runDir, format, network, force, standby, ...request }) => {
    if (request.via === undefined && request.node === undefined) {
      throw new CommandError(
        EXIT_CODES.usage,
        "Say where the prefix is: --via with the name of a workload or a host",
      );
    }
    const agent = await clusterClient(ports, runDir);
    const route = await agent.addRoute(network, { ...request, ...(standby && { standby }) }, {
      force,
    });
    const [owner, node, ...others] = await Promise.all([
      agent.network(route.networkId),
      agent.node(route.nodeId),
      ...(route.standbys ?? []).map(({ nodeId }) => agent.node(nodeId)),
    ]);
    print(ports, format, route, () => formatRoutes([route], namesOf([owner], [node, ...others])));
    if ([route, ...route.standbys ?? []].every(({ state }) => state === "closed")) {
      note(ports, closedUntil(route, owner.name, node.hostname));
    }
    if (route.keepsSource && route.standbys) {
      note(
        ports,
        `The route keeps sources. After a takeover, the LAN's route to ${owner.subnet} has to move, too. The agent does not move it.`,
      );
    }
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List routes, also the prefixes of Kubernetes' nodes.",
  examples: ["agent route ls", "agent route ls shop --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Id or name; by default all networks."),
  },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.routes(network);
    const names = format === "json"
      ? new Map()
      : namesOf(await agent.networks(), await agent.nodes());
    print(ports, format, { items, next: null }, () => formatRoutes(items, names));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Delete routes.",
  description:
    "Deletes routes. Their prefixes are then ordinary addresses again: packets for them leave as egress traffic, unencrypted.",
  examples: [
    "agent route rm shop 192.168.7.0/24",
    "agent route rm shop 192.168.7.0/24 --node host3",
  ],
  parameters: {
    ...client,
    network,
    prefixes: severalArguments(prefix, "Prefixes, as `agent route ls` shows them."),
    node: option(
      "--node",
      reference("NODE"),
      "Remove only the router on this host. The others move up.",
    ),
  },
  run: async (ports, { runDir, format, network, prefixes, node }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(
      ports,
      format,
      prefixes,
      (prefix) => agent.deleteRoute(network, prefix, node),
    );
  },
});

/** `agent route …` */
export const route = group("route", {
  brief: "Route prefixes to a LAN behind a host, or to a workload such as a VPN.",
  examples: ["agent route add shop 192.168.7.0/24 --via host2", "agent route ls"],
  commands: [add, ls, rm],
});

function closedUntil({ via }: RouteView, network: string, host: string): string {
  return via === null
    ? `The route is down until ${host} is on the network. Run there: agent host attach ${network}`
    : `The route is down until ${host} has a workload called ${via} on ${network}.`;
}
