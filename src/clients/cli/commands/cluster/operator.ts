import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, group, option, severalArguments } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { choice, client, duration, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";

const add = command("add", {
  brief: "Add an operator, and print the command with which it logs in.",
  examples: [
    "agent operator add alice --role operator",
    "agent operator add prometheus --expires 365d",
  ],
  parameters: {
    ...client,
    name: argument(text("NAME"), "Name of the person or program; events show it."),
    role: option(
      "--role",
      choice("ROLE", ["viewer", "operator"]),
      "A viewer reads; an operator also changes networks, workers and settings. viewer by default.",
    ),
    lifetimeMs: option("--expires", duration, "How long its rights last; 90d by default."),
  },
  run: async (ports, { runDir, format, ...request }) => {
    const agent = await clusterClient(ports, runDir);
    const address = await agent.managerAddress();
    const created = await agent.createOperator(request);
    const { name, role, token, expiresAt } = created;
    const loginCommand = `agent login ${address} --token ${token}`;
    print(ports, format, { ...created, loginCommand }, () => `${loginCommand}\n`);
    note(
      ports,
      `Run it on the machine of ${name}, once, within a day. The role ${role} lasts until ${expiresAt}.`,
    );
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List the operators.",
  examples: ["agent operator ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.operators();
    const rows = items.map(({ name, role, state, expiresAt }) => [name, role, state, expiresAt]);
    print(
      ports,
      format,
      { items, next: null },
      () => formatTable(["NAME", "ROLE", "STATE", "EXPIRES"], rows.sort()),
    );
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove operators at once, and the join tokens that they have made.",
  examples: ["agent operator rm alice"],
  parameters: { ...client, names: severalArguments(reference("OPERATOR"), "Names or ids.") },
  run: async (ports, { runDir, format, names }) => {
    const agent = await clusterClient(ports, runDir);
    return await removeEach(ports, format, names, (name) => agent.deleteOperator(name));
  },
});

/** `agent operator …` */
export const operator = group("operator", {
  brief: "Let people and programs use the cluster without root on a host.",
  examples: ["agent operator add alice"],
  commands: [add, ls, rm],
});
