import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  group,
  optionalArgument,
  repeatedOption,
  severalArguments,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { namesOf } from "../network/endpoint_rows.ts";
import { noteOrphanedRecords } from "./record_notes.ts";
import { formatRecords } from "./record_text.ts";

const network = argument(reference("NETWORK"), "Network name or ID.");

const add = command("add", {
  brief: "Create a DNS record, or replace its target.",
  description:
    "The network's workloads and devices resolve the name to the given addresses, or to the " +
    "ready replicas of a workload or service. An exact name takes precedence over a wildcard, " +
    "and a longer wildcard over a shorter one. A record grants no access.",
  examples: [
    "agent record add acme '*.shop.example' --to proxy",
    "agent record add acme erp.corp.example --to 192.168.7.20 --to 2001:db8::20",
  ],
  parameters: {
    ...client,
    network,
    name: argument(text("NAME"), "DNS name, or a quoted wildcard such as '*.shop.example'."),
    to: repeatedOption(
      "--to",
      text("TARGET"),
      "IPv4 or IPv6 address, or the name of one workload, service or other record.",
    ),
  },
  run: async (ports, { runDir, format, network, name, to }) => {
    const targets = to.flatMap((one) => one.split(",")).map((one) => one.trim()).filter(Boolean);
    if (targets.length === 0) {
      throw new CommandError(
        EXIT_CODES.usage,
        "The record needs a target. Use --to with an address, or the name of a workload or service",
      );
    }
    const agent = await clusterClient(ports, runDir);
    const record = await agent.setRecord(network, { name, to: targets });
    const names = format === "json"
      ? new Map()
      : namesOf([await agent.network(record.networkId)], []);
    print(ports, format, record, () => formatRecords([record], names));
    for (const warning of record.warnings ?? []) note(ports, warning);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List DNS records.",
  examples: ["agent record ls", "agent record ls acme --json"],
  parameters: {
    ...client,
    network: optionalArgument(reference("NETWORK"), "Network name or ID (default: all networks)."),
  },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.records(network);
    const names = format === "json" ? new Map() : namesOf(await agent.networks(), []);
    print(ports, format, { items, next: null }, () => formatRecords(items, names));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove DNS records.",
  description: "Afterwards, queries for these names may go to external name servers again.",
  examples: ["agent record rm acme erp.corp.example '*.shop.example'"],
  parameters: {
    ...client,
    network,
    names: severalArguments(text("NAME"), "Names, as shown by `agent record ls`."),
  },
  run: async (ports, { runDir, format, network, names }) => {
    const agent = await clusterClient(ports, runDir);
    const code = await removeEach(
      ports,
      format,
      names,
      (name) => agent.deleteRecord(network, name),
    );
    if (code === EXIT_CODES.ok) await noteOrphanedRecords(ports, agent, network, names);
    return code;
  },
});

/** `agent record …` */
export const record = group("record", {
  brief: "Manage a network's own DNS records, including wildcards.",
  examples: ["agent record add acme '*.shop.example' --to proxy", "agent record ls"],
  commands: [add, ls, rm],
});
