import { Cidr } from "../../../../base/mod.ts";
import { OUTSIDE, parseRulePrefix } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { repeatOnConflict } from "../../api/conflicts.ts";
import { argument, command, type Results, severalArguments, type Value } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";

const prefix: Value<string> = {
  metavar: "CLIENT",
  read: (text) => parseRulePrefix(text.toLowerCase().replace(OUTSIDE, "")),
};

const parameters = {
  ...client,
  network: argument(reference("NETWORK"), "Network name or ID."),
  clients: severalArguments(prefix, "IPv4 or IPv6 addresses or prefixes."),
};

/** `agent rule ban` */
export const ban = command("ban", {
  brief: "Block external clients from all of a network's published ports.",
  description:
    "A ban applies on every host, overrides all rules, and cuts off existing connections. " +
    "Banning a client again is not an error.",
  examples: [
    "agent rule ban shop 203.0.113.9",
    "agent rule ban shop 198.51.100.0/24 2001:db8:7::/48",
  ],
  parameters,
  run: async (ports, given) => {
    await changeBans(ports, given, (before) => [...new Set([...before, ...given.clients])]);
    if (given.clients.some((one) => one.includes(":"))) {
      note(
        ports,
        "Bans do not apply to IPv6 clients of ports published by Docker itself, or of networks without IPv6.",
      );
    }
    return EXIT_CODES.ok;
  },
});

/** `agent rule unban` */
export const unban = command("unban", {
  brief: "Remove bans.",
  description:
    "The network's rules apply to these clients again. Unbanning a client again is not an error.",
  examples: ["agent rule unban shop 203.0.113.9"],
  parameters,
  run: async (ports, given) => {
    const left = await changeBans(
      ports,
      given,
      (before) => before.filter((one) => !given.clients.includes(one)),
    );
    for (const freed of given.clients) {
      const other = left.find((one) => Cidr.parse(one).overlaps(Cidr.parse(freed)));
      if (other !== undefined) {
        note(ports, `The ban on ${other}, which overlaps ${freed}, is still in effect.`);
      }
    }
    return EXIT_CODES.ok;
  },
});

/** Prints the new list, and returns it. */
async function changeBans(
  ports: Ports,
  { runDir, format, network }: Results<typeof parameters>,
  change: (before: readonly string[]) => readonly string[],
): Promise<readonly string[]> {
  const agent = await clusterClient(ports, runDir);
  const { banned = [] } = await repeatOnConflict(async () => {
    const { id, revision, banned: before = [] } = await agent.network(network);
    return await agent.updateNetwork(id, { banned: change(before) }, { ifRevision: revision });
  });
  print(ports, format, { banned }, () => `Banned: ${banned.join(", ") || "nobody"}\n`);
  return banned;
}
