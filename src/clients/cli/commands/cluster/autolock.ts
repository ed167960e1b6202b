import type { AutolockView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { repeatOnConflict } from "../../api/conflicts.ts";
import { pause } from "../../api/poll.ts";
import { command, group, type Results } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";

/** How long to wait until all managers have changed their disks. */
const WAIT_MS = 5_000;
const PAUSE_MS = 100;

const enable = command("enable", {
  brief: "Lock the managers' stored data and print the unlock key.",
  description:
    "Each manager then waits for `agent unlock` whenever it starts. Once all managers have " +
    "locked their data, the root CA is rotated and join tokens are revoked.\n\n" +
    "Exits with status 5 if a manager is unreachable. That manager locks its data when it " +
    "reconnects.",
  examples: ["agent autolock enable"],
  parameters: client,
  run: (ports, options) => lock(ports, options, "off"),
});

const rotate = command("rotate", {
  brief: "Generate and print a new unlock key. The old key is not required.",
  examples: ["agent autolock rotate"],
  parameters: client,
  run: (ports, options) => lock(ports, options, "on"),
});

const disable = command("disable", {
  brief: "Let managers start without the unlock key.",
  examples: ["agent autolock disable"],
  parameters: { runDir: client.runDir },
  run: async (ports, { runDir }) => {
    const agent = await clusterClient(ports, runDir);
    await repeatOnConflict(async () => agent.setAutolock(null, (await settingOf(agent)).revision));
    return await untilFollowed(ports, agent);
  },
});

const status = command("status", {
  brief: "Show whether each manager's data is locked, and with which key.",
  examples: ["agent autolock status"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const setting = await settingOf(await clusterClient(ports, runDir));
    const text = await describe(setting);
    print(ports, format, setting, () => `${text}\n`);
    return EXIT_CODES.ok;
  },
});

/** `agent autolock …` */
export const autolock = group("autolock", {
  brief: "Protect the managers' data at rest with an unlock key.",
  examples: ["agent autolock enable"],
  commands: [enable, rotate, disable, status],
});

async function lock(
  ports: Ports,
  { runDir, format }: Results<typeof client>,
  from: "on" | "off",
): Promise<number> {
  const agent = await clusterClient(ports, runDir);
  const before = await settingOf(agent);
  if ((before.lockKey === null) !== (from === "off")) {
    throw new CommandError(
      EXIT_CODES.failed,
      from === "off"
        ? "Autolock is already on. To generate a new key, run `agent autolock rotate`"
        : "Autolock is off. To turn it on, run `agent autolock enable`",
    );
  }
  // This changes nothing. A caller that may not lock is refused here, and gets no key.
  await agent.setAutolock(before.lockKey, before.revision);
  const { newUnlockKey } = await import("../../../../lib/autolock/mod.ts");
  const { text, lockKey } = newUnlockKey({
    bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  });
  // The key comes first: the request may take effect although its answer is lost.
  print(ports, format, { unlockKey: text }, () => `${text}\n`);
  note(
    ports,
    "Store this key somewhere other than on the managers. " +
      "The cluster does not keep it and cannot show it again.",
  );
  await agent.setAutolock(lockKey, before.revision);
  note(
    ports,
    "Once all disks are locked, the root CA is replaced and join tokens are revoked (see " +
      "agent ca status). Images that have not booted yet need a new token.",
  );
  return await untilFollowed(ports, agent);
}

async function untilFollowed(ports: Ports, agent: AgentClient): Promise<number> {
  const endMs = performance.now() + WAIT_MS;
  let setting = await settingOf(agent);
  while (setting.pending.length > 0 && performance.now() < endMs) {
    await pause(PAUSE_MS);
    setting = await settingOf(agent);
  }
  note(ports, await describe(setting));
  return setting.pending.length === 0 ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
}

async function settingOf(agent: AgentClient): Promise<AutolockView> {
  return (await agent.managers()).autolock ?? { lockKey: null, revision: 0, pending: [] };
}

async function describe({ lockKey, pending }: AutolockView): Promise<string> {
  const { keyIdOf } = await import("../../../../lib/autolock/mod.ts");
  const setting = lockKey === null
    ? "Autolock is off."
    : `Autolock is on. The unlock key ends with ${keyIdOf(lockKey)}.`;
  return pending.length === 0
    ? setting
    : `${setting} Still pending on ${pending.join(", ")}, so keep any previous unlock key.`;
}
