import { DEFAULT_LIFETIMES_MS } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, group, option, severalArguments } from "../../command.ts";
import { formatDurationMs } from "../../duration.ts";
import { EXIT_CODES } from "../../exit.ts";
import { choice, client, duration, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";
import { noteOperatorDevices } from "../device/device_notes.ts";
import {
  describeLimits,
  limitChangeParameters,
  limitChangesFrom,
  limitParameters,
  limitsFrom,
} from "./operator_limits.ts";

const add = command("add", {
  brief: "Add an operator and print their login command.",
  examples: [
    "agent operator add alice --role operator",
    "agent operator add prometheus --expires 365d",
    "agent operator add ci --role operator --networks 'pr-*' --max-networks 200",
  ],
  parameters: {
    ...client,
    name: argument(text("NAME"), "Name of the person or program, as it will appear in events."),
    role: option(
      "--role",
      choice("ROLE", ["viewer", "operator"]),
      "Access level. A viewer has read-only access; an operator can also change networks, " +
        "workers and settings (default: viewer).",
    ),
    lifetimeMs: option(
      "--expires",
      duration,
      `Time until access expires (default: ${formatDurationMs(DEFAULT_LIFETIMES_MS.operator)}).`,
    ),
    ...limitParameters,
  },
  run: async (ports, { runDir, format, name, role: asked, lifetimeMs, ...options }) => {
    const limits = limitsFrom(options);
    const agent = await clusterClient(ports, runDir);
    const address = await agent.managerAddress();
    const networks = limits === undefined ? [] : await agent.networks();
    const created = await agent.createOperator({ name, role: asked, lifetimeMs, limits });
    const { role, token, expiresAt } = created;
    const loginCommand = `agent login ${address} --token ${token}`;
    print(ports, format, { ...created, loginCommand }, () => `${loginCommand}\n`);
    note(
      ports,
      `Run this command on ${name}'s machine within a day; it works only once. ` +
        `The ${role} role expires at ${expiresAt}.`,
    );
    if (created.limits !== undefined) note(ports, describeLimits(name, created.limits, networks));
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List operators.",
  examples: ["agent operator ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = await clusterClient(ports, runDir);
    const items = await agent.operators();
    const rows = items.map((
      { name, role, state, expiresAt, limits },
    ) => [name, role, state, expiresAt, limits?.networks.join(",") ?? "all"]);
    print(
      ports,
      format,
      { items, next: null },
      () => formatTable(["NAME", "ROLE", "STATE", "EXPIRES", "NETWORKS"], rows.sort()),
    );
    return EXIT_CODES.ok;
  },
});

const extend = command("extend", {
  brief: "Extend an operator's access, without a new login.",
  description:
    "Works even after the access has expired, and never shortens it. The operator's --approve " +
    "tokens that would have expired with the access are extended too. Requires root on a manager.",
  examples: ["agent operator extend alice", "agent operator extend prometheus --expires 365d"],
  parameters: {
    ...client,
    name: argument(reference("OPERATOR"), "Operator name or ID."),
    lifetimeMs: option(
      "--expires",
      duration,
      "Time from now until access expires (default: the same duration as last time).",
    ),
  },
  run: async (ports, { runDir, format, name, lifetimeMs }) => {
    const agent = await clusterClient(ports, runDir);
    const view = await agent.extendOperator(name, { lifetimeMs });
    print(ports, format, view, () => `Access for ${view.name} expires at ${view.expiresAt}.\n`);
    if (view.state === "active") {
      note(
        ports,
        "If another program, such as Prometheus, reads the login's files, run `agent login` " +
          "on its machine to renew them.",
      );
    }
    return EXIT_CODES.ok;
  },
});

const update = command("update", {
  brief: "Change a limited operator's networks, hosts or quotas, without a new login.",
  description: "Takes effect immediately. Omitted options keep their values. Existing networks " +
    "stay, even above a quota, and keep their hosts. Requires root on a manager.",
  examples: [
    "agent operator update ci --max-networks 500",
    "agent operator update ci --networks 'pr-*,preview-*'",
  ],
  parameters: {
    ...client,
    name: argument(reference("OPERATOR"), "Operator name or ID."),
    ...limitChangeParameters,
  },
  run: async (ports, { runDir, format, name, ...options }) => {
    const limits = limitChangesFrom(options);
    const agent = await clusterClient(ports, runDir);
    const networks = limits.networks === undefined ? null : await agent.networks();
    const view = await agent.updateOperator(name, { limits });
    print(ports, format, view, () => `${view.name}\n`);
    if (networks && view.limits) note(ports, describeLimits(view.name, view.limits, networks));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove operators immediately, and revoke the join tokens they created.",
  examples: ["agent operator rm alice"],
  parameters: {
    ...client,
    names: severalArguments(reference("OPERATOR"), "Operator names or IDs."),
  },
  run: async (ports, { runDir, format, names }) => {
    const agent = await clusterClient(ports, runDir);
    return await removeEach(ports, format, names, async (name) => {
      const before = (await agent.operators()).find((one) => one.name === name || one.id === name);
      await agent.deleteOperator(name);
      if (before !== undefined) noteOperatorDevices(ports, before);
    });
  },
});

/** `agent operator …` */
export const operator = group("operator", {
  brief: "Give people and programs cluster access without root on a host.",
  examples: ["agent operator add alice"],
  commands: [add, ls, update, extend, rm],
});
