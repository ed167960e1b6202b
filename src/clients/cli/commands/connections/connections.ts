import { argument, command, option } from "../../command.ts";
import { choice, client, reference, text } from "../../options.ts";

/** `agent connections NETWORK` */
export const connections = command("connections", {
  brief: "Show who has connected to whom on a network.",
  description: "Without --since, lists the connections that are open now. With it, searches the " +
    "log, which has totals for each minute. Turn the log on with `agent network update NETWORK " +
    "--log-connections`.\n\n" +
    "The leader asks every host. Hosts that do not answer, and gaps in their logs, are reported " +
    "on standard error. Viewers and workers cannot read the log.",
  examples: [
    "agent connections shop",
    "agent connections shop --since 12h --to db",
    "agent connections shop --since 22:00 --until 06:00 --from outside",
    "agent connections shop --since 7d --verdict refused --json",
  ],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Network name or ID."),
    since: option(
      "--since",
      text("TIME"),
      "Search the log from this time: a duration such as 12h, or a local time such as 03:00, " +
        '"yesterday 22:00" or "2026-01-31 22:00". Append UTC or an offset for another time zone.',
    ),
    until: option(
      "--until",
      text("TIME"),
      "Search up to, but not including, this time (default: now).",
    ),
    from: option(
      "--from",
      text("CLIENT"),
      "Show only this client: a name, an alias, an address, a prefix, device:NAME, " +
        "host:NAME for a host's workloads and its own interface on the network, or `outside`. " +
        "A host that uses a published port is outside, even if it is a member.",
    ),
    to: option(
      "--to",
      text("SERVER"),
      "Show only this server: the same forms as --from, or an outside name such as *.example.com.",
    ),
    port: option(
      "--port",
      text("PORT"),
      "Show only this port of the server, or this protocol: 5432, 53/udp, 8000-8100 or icmp.",
    ),
    verdict: option(
      "--verdict",
      choice("VERDICT", ["allowed", "would-refuse", "refused"]),
      "Show only connections with this verdict. Requires --since.",
    ),
  },
  run: async (ports, options) => {
    const { showConnections } = await import("./show.ts");
    return await showConnections(ports, options);
  },
});
