import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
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
import { choice, client, duration, type Format, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { type Names, namesOf } from "../network/endpoint_rows.ts";
import { drain } from "./drain.ts";
import { formatServices } from "./service_text.ts";
import { ingressPort, serviceCheck, servicePorts } from "./service_values.ts";

const network = argument(reference("NETWORK"), "Id or name.");

const add = command("add", {
  brief: "Give an alias a virtual IP.",
  description:
    "The name then resolves to one address, which outlasts all replicas. Each connection to it goes to a replica that is ready. " +
    "The command starts no workloads: start them with Docker, Podman, systemd or `agent exec`, and give them the alias. " +
    "Repeating the command replaces all options, and keeps the address.",
  examples: [
    "agent service add shop web --port 80 --check http:/healthz --publish 8080:80",
    "agent service add shop db --port 5432 --check http:8008/primary --fail-closed",
    "agent service add shop site --port 443:8443 --check https:/ --check-host example.com",
    "agent service add shop printer --port 631 --address 192.168.7.20",
  ],
  parameters: {
    ...client,
    network,
    name: argument(text("NAME"), "The alias that its replicas have."),
    ports: repeatedOption(
      "--port",
      servicePorts,
      "A port of the service. 80:8080 leads to a different one of the replicas, 10000-10100/udp is a range, and all is every port. Give at least one.",
    ),
    check: option(
      "--check",
      serviceCheck,
      "What each replica's host tries: tcp, tcp:PORT, http:/PATH or http:PORT/PATH, or the same with https.",
    ),
    host: option(
      "--check-host",
      text("NAME"),
      "The host name in the check's request; by default the replica's address.",
    ),
    intervalMs: option("--check-interval", duration, "How often the check runs; by default 2s."),
    timeoutMs: option(
      "--check-timeout",
      duration,
      "How long the check waits for its answer; by default 2s.",
    ),
    published: repeatedOption(
      "--publish",
      ingressPort,
      "Publish the service at an ingress port, which every host serves.",
    ),
    keepsSource: flag(
      "--keep-source",
      "Let replicas see the client's address at a published TCP port.",
    ),
    prefer: option(
      "--prefer",
      choice("PLACE", ["host", "site"]),
      "Use the replicas of the client's own host or site while one is ready.",
    ),
    failsClosed: flag(
      "--fail-closed",
      "Use only replicas that have passed the check, and reset the connections of one that fails it.",
    ),
    affinity: option(
      "--affinity",
      choice("KEY", ["client-ip"]),
      "Send all connections of one address to the same replica.",
    ),
    addresses: repeatedOption(
      "--address",
      text("IP"),
      "A machine behind a route, which serves in place of replicas.",
    ),
    ip: option("--ip", text("IP"), "The virtual IP; by default the highest free address."),
  },
  run: async (
    ports,
    { runDir, format, network, check, host, intervalMs, timeoutMs, ...request },
  ) => {
    if (check === undefined && (host ?? intervalMs ?? timeoutMs) !== undefined) {
      throw new CommandError(EXIT_CODES.usage, "Say what to check, as in --check http:/healthz");
    }
    if (request.ports.length === 0) {
      throw new CommandError(
        EXIT_CODES.usage,
        "Say where the replicas listen, as in --port 80 or --port 53/udp",
      );
    }
    const agent = await clusterClient(ports, runDir);
    const made = await agent.setService(network, {
      ...request,
      ports: request.ports.flat(),
      check: check && { ...check, host, intervalMs, timeoutMs },
    });
    const names = await namesFor(agent, format);
    print(ports, format, made, () => formatServices([made], names));
    if (
      made.replicas.length > 0 &&
      !made.ports.some(({ port, lastPort }) => port === 1 && lastPort === 65535)
    ) {
      note(
        ports,
        `Clients of ${made.name} are refused at all other ports. The name tasks.${made.name} has them all.`,
      );
    }
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List services, their replicas, and why one gets no connections.",
  examples: ["agent service ls", "agent service ls shop --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Id or name; by default all networks."),
  },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.services(network);
    const names = await namesFor(agent, format);
    print(ports, format, { items, next: null }, () => formatServices(items, names));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Delete services.",
  description:
    "Connections to their virtual IPs end. The replicas go on, and the names resolve to the replicas' own addresses again.",
  examples: ["agent service rm shop web"],
  parameters: {
    ...client,
    network,
    names: severalArguments(text("NAME"), "Names of services, as `agent service ls` shows them."),
  },
  run: async (ports, { runDir, format, network, names }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, names, (name) => agent.deleteService(network, name));
  },
});

/** `agent service …` */
export const service = group("service", {
  brief: "Give replicas one virtual IP, which balances over those that are ready.",
  examples: ["agent service add shop web --port 80", "agent service ls"],
  commands: [add, ls, drain, rm],
});

async function namesFor(agent: AgentClient, format: Format): Promise<Names> {
  return format === "json" ? new Map() : namesOf(await agent.networks(), await agent.nodes());
}
