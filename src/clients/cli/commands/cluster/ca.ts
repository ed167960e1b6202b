import type { ExternalRoot } from "../../../../model/mod.ts";
import type { AuthorityView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { poll } from "../../api/poll.ts";
import { command, flag, group, option, optionalArgument, severalArguments } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { readInputFile } from "../../input_file.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, reference, text } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { formatAuthority, formatProgress, formatWaiting } from "./ca_text.ts";
import { formatReplacement, replaceTokens } from "./replacement_tokens.ts";

const wait = flag("--wait", "Wait until the CA rotation has ended, and show its progress.");

const status = command("status", {
  brief: "Show the root CA, and the hosts that have yet to replace their certificate.",
  examples: ["agent ca status", "agent ca status --wait"],
  parameters: { ...client, wait },
  run: async (ports, { runDir, format, wait }) => {
    const agent = await clusterClient(ports, runDir);
    const view = wait ? await waitForRotation(ports, agent) : await agent.authority();
    print(ports, format, view, () => formatAuthority(view));
    return EXIT_CODES.ok;
  },
});

const rotate = command("rotate", {
  brief: "Replace the root CA, and with it the keys and certificates of all hosts.",
  description:
    "Begins to replace the root CA. Workloads notice nothing. The old root CA is trusted until each host has a new certificate or is given up. Join tokens with approval stay valid. All others are revoked, and a new one is printed for each that could still be used. Operators that have not logged in yet are removed. Make a new backup afterwards.",
  examples: [
    "agent ca rotate --wait",
    "agent ca rotate --external-cert root.pem --external-key root.key",
  ],
  parameters: {
    ...client,
    wait,
    certificate: option(
      "--external-cert",
      text("FILE"),
      "The new root CA in PEM; by default the leader makes one.",
    ),
    key: option(
      "--external-key",
      text("FILE"),
      "The new root CA's key in PEM. All managers get it.",
    ),
  },
  run: async (ports, { runDir, format, wait, certificate, key }) => {
    const external = readExternal(ports, certificate, key);
    const agent = await clusterClient(ports, runDir);
    const before = await agent.tokens();
    const { rootNumber } = await agent.rotateRoot({ external });
    note(
      ports,
      `Root CA ${rootNumber} signs from now on. Make a new backup when the rotation has ended.`,
    );
    const tokens = await replaceTokens(ports, agent, before);
    // At once: a person may end the wait, and a token is shown only once.
    if (format === "text") ports.process.stdout.write(tokens.map(formatReplacement).join(""));
    const view = wait ? await waitForRotation(ports, agent) : await agent.authority();
    print(ports, format, { ...view, tokens }, () => formatAuthority(view));
    return EXIT_CODES.ok;
  },
});

const renew = command("renew", {
  brief: "Give one host, or all, a new key and certificate now.",
  description:
    "Makes hosts replace their keys and certificates, and waits until the cluster no longer accepts the old ones. The new certificates have the validity that is set now. It does not wait for unreachable hosts: they renew when they are back.",
  examples: ["agent ca renew host2", "agent ca renew"],
  parameters: {
    ...client,
    node: optionalArgument(reference("NODE"), "Id or hostname; all nodes by default."),
  },
  run: async (ports, { runDir, format, node }) => {
    const agent = await clusterClient(ports, runDir);
    const asked = node === undefined ? await agent.nodes() : [await agent.node(node)];
    const ids = new Set(asked.map(({ id }) => id));
    await agent.renewCertificates(node);
    const pending = await poll(ports, "Renewal", async (say) => {
      const pending = (await agent.authority()).pending.filter(({ id }) => ids.has(id));
      if (!pending.some(({ alive }) => alive)) return pending.map(({ hostname }) => hostname);
      say(formatWaiting(pending));
      return null;
    });
    const renewed = asked.map(({ hostname }) => hostname).filter((name) => !pending.includes(name))
      .sort();
    print(ports, format, { renewed, pending }, () =>
      [
        ...renewed.map((name) => `${name} has a new key and certificate.\n`),
        ...pending.map((name) =>
          `${name} is unreachable. Its old key is accepted until it is back and renews.\n`
        ),
      ].join(""));
    return EXIT_CODES.ok;
  },
});

const giveUp = command("give-up", {
  brief: "Let the CA rotation end without these hosts.",
  description:
    "Lets the CA rotation end without these hosts. They stay members, and get a new certificate by themselves when they are back. For a host that is gone for good, use agent node rm.",
  examples: ["agent ca give-up host4"],
  parameters: { ...client, nodes: severalArguments(reference("NODE"), "Ids or hostnames.") },
  run: async (ports, { runDir, format, nodes }) => {
    const agent = await clusterClient(ports, runDir);
    // A wrong name must change nothing.
    for (const node of nodes) await agent.node(node);
    for (const node of nodes) await agent.giveUpNode(node);
    print(
      ports,
      format,
      { givenUp: nodes },
      () => `No CA rotation waits for ${nodes.join(", ")} now.\n`,
    );
    return EXIT_CODES.ok;
  },
});

/** `agent ca …` */
export const ca = group("ca", {
  brief: "Show and replace the root CA, and renew certificates.",
  examples: ["agent ca status"],
  commands: [status, rotate, renew, giveUp],
});

function waitForRotation(ports: Ports, agent: AgentClient): Promise<AuthorityView> {
  return poll(ports, "CA rotation", async (say) => {
    const view = await agent.authority();
    say(formatProgress(view));
    return view.rotation === "none" ? view : null;
  });
}

function readExternal(ports: Ports, certificate?: string, key?: string): ExternalRoot | undefined {
  if (certificate === undefined && key === undefined) return undefined;
  if (certificate === undefined || key === undefined) {
    throw new CommandError(EXIT_CODES.usage, "Give both --external-cert and --external-key");
  }
  return {
    certificate: readInputFile(ports, "the root CA", certificate),
    key: readInputFile(ports, "the root CA's key", key),
  };
}
