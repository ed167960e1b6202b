/** What `agent network update --encrypted` and `agent apply` say around a switchover. */
import { formatSwitchover, listed } from "../../../../health/mod.ts";
import type { NetworkView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { isAway, poll } from "../../api/poll.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** Says what cannot be undone, before a plain network is changed. */
export async function warnOfSwitchover(
  ports: Ports,
  agent: AgentClient,
  network: NetworkView,
): Promise<void> {
  const { id, name, encrypted, switchover, kubernetes } = network;
  if (encrypted || switchover !== undefined) return;
  note(ports, `Encrypting ${name} is final: there is no way back to a plain network.`);
  const [endpoints, services] = await Promise.all([agent.endpoints(id), agent.services(id)]);
  if (
    endpoints.some(({ ports }) => ports.some(({ mode }) => mode === "ingress")) ||
    services.some(({ published }) => published?.length)
  ) {
    note(
      ports,
      `The ingress ports of ${name} will need ESP on every host. The switchover tests ESP only between hosts that are on ${name}.`,
    );
  }
  if (kubernetes === undefined) return;
  const ids = new Set(
    endpoints.filter(({ hasPods }) => hasPods).map(({ nodeId }) => nodeId),
  );
  const hosts = (await agent.nodes()).filter((node) => ids.has(node.id)).map(({ hostname }) =>
    hostname
  );
  if (hosts.length === 0) return;
  note(
    ports,
    `The pods that run on ${
      listed(hosts)
    } keep their MTU until they restart. They learn the lower one by ICMP.`,
  );
}

/** Says which of these networks are still in their switchover, and returns their number. */
export async function noteSwitchovers(
  ports: Ports,
  agent: AgentClient,
  names: ReadonlySet<string>,
): Promise<number> {
  const pending = (names.size === 0 ? [] : await agent.networks()).flatMap((
    { name, encrypted, switchover },
  ) =>
    names.has(name) && !encrypted && switchover
      ? `${name} is not encrypted yet: ${formatSwitchover(switchover)}.`
      : []
  );
  for (const line of pending) note(ports, line);
  return pending.length;
}

/** Resolves when the network is encrypted. It outlasts a restart of the agent that it asks. */
export function untilEncrypted(
  ports: Ports,
  agent: AgentClient,
  { id, name }: NetworkView,
): Promise<NetworkView> {
  return poll(ports, `Encrypting ${name}`, async (say) => {
    const view = await agent.network(id).catch((error) =>
      isAway(error) ? null : Promise.reject(error)
    );
    if (view === null) say("no manager answers now");
    else if (view.encrypted) return view;
    else if (view.switchover === undefined) {
      throw new CommandError(EXIT_CODES.failed, `${name} is a plain network`);
    } else say(formatSwitchover(view.switchover));
    return null;
  });
}
