import type { Attachment, AttachmentRequest } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { resolvConf } from "../../become.ts";
import {
  argument,
  type Command,
  command,
  group,
  severalArguments,
  type Value,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { formatPort } from "../../published_port.ts";
import { removeEach } from "../../remove.ts";
import { formatTable } from "../../table.ts";
import { requestOf, workloadOptions } from "../../workload_options.ts";
import { formatAddresses } from "./endpoint_rows.ts";

const workload: Value<Pick<AttachmentRequest, "netns" | "pid">> = {
  metavar: "WORKLOAD",
  read: (text) => {
    if (/^[0-9]+$/.test(text)) return { pid: Number(text) };
    return { netns: text.includes("/") ? text : `/run/netns/${text}` };
  },
};

const add = command("add", {
  brief: "Attach an existing namespace or process to a network.",
  description:
    "For a process, attaches its network namespace. Prints the resolv.conf settings that " +
    "the workload needs, but does not change the file.",
  examples: [
    "agent attachment add web shop --name web",
    "agent attachment add 1234 shop --publish 8080:80",
  ],
  parameters: {
    ...client,
    target: argument(
      workload,
      "Process ID, namespace path, or namespace name in /run/netns.",
    ),
    ...workloadOptions,
  },
  run: async (ports, { runDir, format, target, ...options }) => {
    const made = await new AgentClient(runDir).attach({ ...requestOf(options), ...target });
    print(ports, format, made, () => formatAttachments([made]));
    if (format === "text") {
      note(
        ports,
        `To resolve names, the workload's resolv.conf needs:\n${resolvConf(made.dns).trimEnd()}`,
      );
    }
    return EXIT_CODES.ok;
  },
});

/** A command that lists those of this host's attachments that `isListed` picks. */
export function listOfAttachments(
  parent: string,
  brief: string,
  isListed: (one: Attachment) => boolean,
): Command {
  return command("ls", {
    brief,
    examples: [`agent ${parent} ls`],
    parameters: client,
    run: async (ports, { runDir, format }) => {
      const items = (await new AgentClient(runDir).attachments()).filter(isListed);
      print(ports, format, { items }, () => formatAttachments(items));
      return EXIT_CODES.ok;
    },
  });
}

const rm = command("rm", {
  brief: "Detach workloads from their networks, keeping their namespaces.",
  examples: ["agent attachment rm web"],
  parameters: {
    ...client,
    names: severalArguments(
      text("ATTACHMENT"),
      "Attachment names or IDs, or workloads in any form that `agent attachment add` accepts.",
    ),
  },
  run: async (ports, { runDir, format, names }) => {
    const agent = new AgentClient(runDir);
    const all = await agent.attachments();
    return removeEach(ports, format, names, (name) => agent.detach(findAttachment(all, name).id));
  },
});

/** `agent attachment …` */
export const attachment = group("attachment", {
  brief: "List, attach and detach workloads on this host.",
  examples: ["agent attachment ls"],
  commands: [
    add,
    listOfAttachments("attachment", "List the workloads on this host.", () => true),
    rm,
  ],
});

function findAttachment(all: readonly Attachment[], given: string): Attachment {
  const { netns, pid } = workload.read(given);
  const [found, ...others] = all.filter((one) =>
    one.id === given || one.name === given || one.netns === netns || one.pid === pid
  );
  if (found !== undefined && others.length === 0) return found;
  const how = found === undefined
    ? "is not an attachment on this host"
    : "matches several attachments";
  throw new CommandError(
    EXIT_CODES.failed,
    `"${given}" ${how}. Run \`agent attachment ls\` to list their IDs`,
  );
}

function formatAttachments(all: readonly Attachment[]): string {
  return formatTable(
    ["ID", "NAME", "WORKLOAD", "ADDRESSES", "PORTS"],
    all.map(({ id, name, netns, pid, container, interfaces, ports }) => [
      id,
      name ?? "-",
      container !== null ? "container" : netns ?? (pid === null ? "-" : `process ${pid}`),
      interfaces.map((one) => `${one.networkName} ${formatAddresses(one)}`).join(", "),
      ports.map(formatPort).join(", ") || "-",
    ]),
  );
}
