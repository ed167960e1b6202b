import type { EncryptionView, NetworkView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { poll } from "../../api/poll.ts";
import { argument, command, flag, map } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { namesOf } from "./endpoint_rows.ts";
import { untilSwitchoverEnds } from "./network_encrypt.ts";
import { AWAY_MEANS, formatNames, formatNetwork } from "./network_text.ts";

/** `agent network rotate NETWORK` */
export const rotate = command("rotate", {
  brief: "Rotate the key of an encrypted network now.",
  description:
    "Hosts switch to the new key one by one, without packet loss. The rotation does not " +
    "wait for unreachable hosts, which get the key when they reconnect.",
  examples: ["agent network rotate shop", "agent network rotate shop --wait"],
  parameters: {
    ...client,
    network: argument(reference("NETWORK"), "Network name or ID."),
    wait: map(
      flag(
        "--wait",
        "Wait until all reachable hosts use the new key, and list the hosts that do not.",
      ),
      (given): "wait" | "no" => given ? "wait" : "no",
    ),
  },
  run: async (ports, { runDir, format, network, wait }) => {
    const agent = await clusterClient(ports, runDir);
    const asked = await agent.rotateNetwork(network);
    // A network shows its epochs only after its switchover.
    const begun = wait === "wait" && !asked.encrypted
      ? await untilSwitchoverEnds(ports, agent, asked)
      : asked;
    const epoch = begun.encryption?.epochs[0]?.epoch ?? 0;
    if (wait === "no") {
      print(ports, format, begun, () => formatNetwork(begun, new Map()));
      return EXIT_CODES.ok;
    }
    note(ports, `${begun.name}: epoch ${epoch} has begun`);
    const { reached, names } = await waitFor(agent, begun, { epoch, ports });
    print(ports, format, reached, () => formatNetwork(reached, names));
    return EXIT_CODES.ok;
  },
});

/** Polls the network until all hosts have moved. Prints the missing hosts on stderr whenever they change. */
function waitFor(
  agent: AgentClient,
  { id, name }: NetworkView,
  { epoch, ports }: { readonly epoch: number; readonly ports: Ports },
): Promise<{ readonly reached: NetworkView; readonly names: ReadonlyMap<string, string> }> {
  let names: ReadonlyMap<string, string> = new Map();
  return poll(ports, name, async (say) => {
    const network = await agent.network(id);
    const missing = network.encryption === null ? [] : stillMissing(network.encryption, epoch);
    const away = network.encryption?.away ?? [];
    if ([...missing.flatMap(({ ids }) => ids), ...away].some((one) => !names.has(one))) {
      names = namesOf([], await agent.nodeNames());
    }
    if (missing.length === 0) {
      if (away.length > 0) say(`away: ${formatNames(away, names)}: ${AWAY_MEANS}`);
      return { reached: network, names };
    }
    say(missing.map(({ what, ids }) => `${what}: ${formatNames(ids, names)}`).join("; "));
    return null;
  });
}

/**
 * Hosts that have not moved to an epoch yet, by what they lack; none when all reporting hosts have moved. While a
 * host is away, the others still send to it with its old epoch. Then it is enough that they have installed the
 * new one.
 */
export function stillMissing(
  { epochs, silent, away }: EncryptionView,
  epoch: number,
): readonly { readonly what: string; readonly ids: readonly string[] }[] {
  const older = epochs.filter((one) => one.epoch < epoch);
  if (older.length === 0) return [];
  const groups = [
    { what: "no report yet", ids: silent },
    ...epochs.filter((one) => one.epoch === epoch).map(({ missing }) => ({
      what: `epoch ${epoch} not installed`,
      ids: missing.filter((id) => !away.includes(id)),
    })),
    ...(away.length > 0 ? [] : older).map((one) => ({
      what: `still sending with epoch ${one.epoch}`,
      ids: one.sending,
    })),
  ];
  return groups.filter(({ ids }) => ids.length > 0);
}
