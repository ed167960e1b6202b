import type { Attachment, AttachmentRequest, NamedWorkload } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { isAway, pause } from "../../api/poll.ts";
import { resolvConf } from "../../become.ts";
import { argument, command, flag, group, type Value } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, runDir } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { requestOf, workloadOptions } from "../../workload_options.ts";
import { type Ensured, requireSameAttachment } from "./existing.ts";
import { listOfAttachments } from "./attachment.ts";

/** How long `--wait` pauses between two attempts. */
const RETRY_MS = 1_000;

const NSCD_WARNING =
  "Warning: this host runs nscd, which may keep programs under `ip netns exec` " +
  "from resolving workloads' names. Use `agent exec`, or set `enable-cache hosts no` in " +
  "/etc/nscd.conf";

const namespaceName: Value<string> = {
  metavar: "NAMESPACE",
  read: (text) => {
    if (/^(?!agent[-_])\w[\w.-]{0,63}$/.test(text)) return text;
    throw new SyntaxError(
      `"${text}" is not a valid name, such as web; names starting with agent- are reserved`,
    );
  },
};

const namespace = argument(namespaceName, "Name of the namespace in /run/netns.");

const add = command("add", {
  brief: "Create a named network namespace attached to a network.",
  description:
    "Creates /run/netns/NAMESPACE and /etc/netns/NAMESPACE/resolv.conf, for use with `ip " +
    "netns exec` or NetworkNamespacePath= in a systemd unit. Pass --name to give the " +
    "namespace a DNS name. Run the command again after a reboot.",
  examples: ["agent netns add web shop --name web --publish 8080:80"],
  parameters: {
    ...client,
    namespace,
    ...workloadOptions,
    wait: flag("--wait", "Wait indefinitely for the agent and a leader."),
    ifNotExists: flag(
      "--if-not-exists",
      "Succeed if the namespace already exists and matches the other options.",
    ),
  },
  run: async (ports, { runDir, format, namespace, wait, ifNotExists, ...workload }) => {
    const named = await (await ports.lifecycle()).namedWorkload(namespace);
    const make = ifNotExists ? ensure : attach;
    const attempt = () => make(new AgentClient(runDir), named, requestOf(workload));
    const made = await (wait ? untilAvailable(ports, attempt) : attempt());
    if (named.hasNscd) note(ports, NSCD_WARNING);
    print(ports, format, made, () => made.interfaces.map(({ ip }) => `${ip}\n`).join(""));
    return EXIT_CODES.ok;
  },
});

const ls = listOfAttachments(
  "netns",
  "List named namespaces that are attached to networks.",
  ({ netns, container }) => netns !== null && container === null,
);

const remove = command("rm", {
  brief: "Remove a namespace created by `agent netns add`.",
  examples: ["agent netns rm web"],
  parameters: { runDir, namespace },
  run: async (ports, { runDir, namespace }) => {
    const named = await (await ports.lifecycle()).namedWorkload(namespace);
    await detach(new AgentClient(runDir), named).catch((error: unknown) => {
      if (!isAway(error)) throw error;
      note(ports, `${error.message}. Run this command again to remove the endpoint.`);
    });
    named.remove();
    return EXIT_CODES.ok;
  },
});

/** `agent netns …` */
export const netns = group("netns", {
  brief: "Manage named network namespaces, for example for systemd units.",
  examples: ["agent netns add web shop --name web"],
  commands: [add, ls, remove],
});

async function attach(agent: AgentClient, named: NamedWorkload, request: AttachmentRequest) {
  // After a power cut, the attachment of the last boot still waits for this path.
  if (!named.exists()) await detach(agent, named);
  named.create();
  try {
    const made = await agent.attach({ ...request, netns: named.path });
    named.setResolvConf(resolvConf(made.dns));
    return made;
  } catch (error) {
    named.remove();
    throw error;
  }
}

async function ensure(
  agent: AgentClient,
  named: NamedWorkload,
  request: AttachmentRequest,
): Promise<Ensured<Attachment>> {
  if (!named.exists()) return { ...await attach(agent, named, request), changed: true };
  const found = (await agent.attachments()).find(({ netns }) => netns === named.path);
  if (found !== undefined) requireSameAttachment(found, request);
  // An earlier command may have been killed before one of these steps.
  const attachment = found ?? await agent.attach({ ...request, netns: named.path });
  named.setResolvConf(resolvConf(attachment.dns));
  return { ...attachment, changed: found === undefined };
}

async function detach(agent: AgentClient, { path }: NamedWorkload): Promise<void> {
  for (const { id, netns } of await agent.attachments()) if (netns === path) await agent.detach(id);
}

async function untilAvailable<Result>(
  ports: Ports,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let said = "";; await pause(RETRY_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isAway(error)) throw error;
      if (error.message !== said) note(ports, `Waiting: ${error.message}`);
      said = error.message;
    }
  }
}
