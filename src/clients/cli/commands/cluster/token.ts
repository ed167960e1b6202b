import { clusterClient } from "../../api/cluster_client.ts";
import { command, group, option, severalArguments } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { joinCommand, noteToken } from "../../join_command.ts";
import { choice, client, duration, integer, reference } from "../../options.ts";
import { print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";

const create = command("create", {
  brief: "Make a token, and print the command that joins with it.",
  examples: ["agent token create", "agent token create --uses 20 --lifetime 1h"],
  parameters: {
    ...client,
    role: option(
      "--role",
      choice("ROLE", ["worker", "manager"]),
      "Role of the hosts that join with it; worker by default.",
    ),
    lifetimeMs: option("--lifetime", duration, "How long it can be used; 24h by default."),
    uses: option("--uses", integer("N", 1), "How many hosts may join with it; 1 by default."),
  },
  run: async (ports, { runDir, format, ...request }) => {
    const agent = await clusterClient(ports, runDir);
    const address = await agent.managerAddress();
    const created = await agent.createToken(request);
    const command = joinCommand(address, created.token);
    print(ports, format, { ...created, joinCommand: command }, () => `${command}\n`);
    noteToken(ports, created);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List the tokens, without their secrets.",
  examples: ["agent token ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = await clusterClient(ports, runDir);
    const tokens = await agent.tokens();
    print(ports, format, { items: tokens, next: null }, () =>
      formatTable(
        ["ID", "ROLE", "USES LEFT", "EXPIRES"],
        tokens.map((
          { id, role, usesLeft, expiresAt, dead },
        ) => [id, role, String(usesLeft), dead ? "dead: its root was replaced" : expiresAt]),
      ));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Revoke tokens: no host can join with them any longer.",
  examples: ["agent token rm 4rv3kz2mpoc5h7aq6utn2wbxye"],
  parameters: { ...client, tokens: severalArguments(reference("TOKEN"), "Ids.") },
  run: async (ports, { runDir, format, tokens }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, tokens, (token) => agent.deleteToken(token));
  },
});

/** `agent token …` */
export const token = group("token", {
  brief: "Make, list and revoke join tokens.",
  examples: ["agent token create"],
  commands: [create, ls, rm],
});
