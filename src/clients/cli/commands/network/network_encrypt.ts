/** What `agent network update --encrypted` and `agent apply` say around a switchover. */
import { formatSwitchover } from "../../../../health/mod.ts";
import type { NetworkView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { isAway, poll } from "../../api/poll.ts";
import { isUnknownToAgent } from "../../api/version_mismatch.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** A leader of 0.6.0 has no preview. */
const OLD_LEADER_WARNING =
  "The leader runs a version before 0.7.0, so you cannot cancel, and open connections may hang if a host lags or a client blocks ICMP. " +
  "Ingress ports will need ESP on every host.";

/** Says what cannot be undone and what may be interrupted, before a plain network is changed. */
export async function warnOfSwitchover(
  ports: Ports,
  agent: AgentClient,
  network: NetworkView,
): Promise<void> {
  const { id, name, encrypted, switchover } = network;
  if (encrypted || switchover !== undefined) return;
  note(
    ports,
    `Encrypting ${name} is final once its hosts start sending encrypted traffic. Make a new backup afterwards.`,
  );
  const { warnings } = await agent.previewSwitchover(id).catch((error) => {
    if (!isUnknownToAgent(error)) throw error;
    return { warnings: [OLD_LEADER_WARNING] };
  });
  for (const warning of warnings) note(ports, warning);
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

/** Resolves when the switchover has ended as wanted. It outlasts a restart of the agent that it asks. */
export function untilSwitchoverEnds(
  ports: Ports,
  agent: AgentClient,
  { id, name }: NetworkView,
  wanted: "encrypted" | "plain" = "encrypted",
): Promise<NetworkView> {
  const title = wanted === "plain" ? `Cancelling the encryption of ${name}` : `Encrypting ${name}`;
  return poll(ports, title, async (say) => {
    const view = await agent.network(id).catch((error) =>
      isAway(error) ? null : Promise.reject(error)
    );
    if (view === null) say("no manager is reachable");
    else if (!view.encrypted && view.switchover) say(formatSwitchover(view.switchover));
    else if (view.encrypted === (wanted === "encrypted")) return view;
    else {
      const result = view.encrypted
        ? "has been encrypted"
        : "is a plain network: the switchover was cancelled";
      throw new CommandError(EXIT_CODES.failed, `${name} ${result}`);
    }
    return null;
  });
}

/** Cancelling can be repeated, so it succeeds on a plain network. But the operator may have named the wrong one. */
export function noteNothingToCancel(
  ports: Ports,
  { name, encrypted, switchover }: NetworkView,
): void {
  if (encrypted || switchover !== undefined) return;
  note(ports, `${name} is not being encrypted, so there is nothing to cancel.`);
}
