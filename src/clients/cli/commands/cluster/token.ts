import { messageOf, pastedSecret, plainDuration } from "../../../../base/mod.ts";
import {
  DEFAULT_LIFETIMES_MS,
  DEFAULT_REMOVE_AFTER_MS,
  hubWarning,
} from "../../../../protocol/mod.ts";
import type { TokenView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, flag, group, option, severalArguments } from "../../command.ts";
import { formatDurationMs } from "../../duration.ts";
import { CommandError, RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { joinCommand, noteToken } from "../../join_command.ts";
import { choice, client, duration, integer, labelOptions, reference } from "../../options.ts";
import { siteName } from "../../place_options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatLabels, formatTable } from "../../table.ts";

const create = command("create", {
  brief: "Create a join token and print the join command.",
  examples: [
    "agent token create",
    "agent token create --uses 20 --lifetime 1h",
    "agent token create --uses 50 --label role=till --site shop7",
    "agent token create --site shop7 --spoke --label role=shop",
    "agent token create --spoke --uses 300 --approve",
    "agent token create --replace box7",
    "agent token create --ephemeral --uses 10000 --lifetime 365d --label role=api",
  ],
  parameters: {
    ...client,
    role: option(
      "--role",
      choice("ROLE", ["worker", "manager"]),
      "Role of the hosts that join with this token (default: worker).",
    ),
    lifetimeMs: option(
      "--lifetime",
      duration,
      `How long the token is valid (default: ${
        formatDurationMs(DEFAULT_LIFETIMES_MS.token)
      }, or five years with --approve).`,
    ),
    uses: option(
      "--uses",
      integer("N", 1),
      "Maximum number of hosts that can join with this token (default: 1).",
    ),
    labels: labelOptions(
      "--label",
      "Set a label on hosts that join. Rules and --allow-label trust this label.",
    ),
    site: option(
      "--site",
      siteName,
      "Assign joining hosts to this site. If the site is new, the first host creates it.",
    ),
    isSpoke: flag(
      "--spoke",
      "Make the site a spoke, which sees only itself and the hubs. Without --site, each host " +
        "becomes its own spoke.",
    ),
    needsApproval: flag(
      "--approve",
      "Require `agent site approve` for each host, so that the token can be included in an " +
        "image. Only approved hosts count towards --uses.",
    ),
    replacesNode: option(
      "--replace",
      reference("NODE"),
      "Replace this dead worker. The joining host inherits its name, site, labels, routes and " +
        "rules, and the old worker is removed.",
    ),
    isEphemeral: flag(
      "--ephemeral",
      "Remove hosts automatically when they stay unreachable, and let new hosts reuse their " +
        "names and addresses. Use this for scaling groups.",
    ),
    removeAfterMs: option(
      "--remove-after",
      duration,
      `How long an ephemeral host may be unreachable before it is removed (default: ${
        formatDurationMs(DEFAULT_REMOVE_AFTER_MS)
      }).`,
    ),
  },
  run: async (
    ports,
    { runDir, format, labels, isSpoke, needsApproval, isEphemeral, ...request },
  ) => {
    const agent = await clusterClient(ports, runDir);
    const address = await agent.managerAddress();
    // An older leader refuses the field.
    const created = await agent.createToken({
      ...request,
      ...(isSpoke && { isSpoke }),
      ...(needsApproval && { needsApproval }),
      ...(isEphemeral && { isEphemeral }),
      ...(Object.keys(labels).length > 0 && { labels }),
    });
    const command = joinCommand(address, created.token);
    print(ports, format, { ...created, joinCommand: command }, () => `${command}\n`);
    noteToken(ports, created);
    if (request.replacesNode !== undefined) {
      note(
        ports,
        `The joining host replaces ${request.replacesNode}, provided that node is unreachable at the time.`,
      );
    }
    if (created.removeAfterMs !== undefined) {
      const timeout = plainDuration(created.removeAfterMs);
      note(ports, `Its hosts are removed once they have been unreachable for ${timeout}.`);
    }
    await noteSite(ports, agent, created);
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List join tokens, without their secrets.",
  examples: ["agent token ls"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = await clusterClient(ports, runDir);
    const tokens = await agent.tokens();
    const hasGrants = tokens.some(({ site, labels }) => (site ?? labels) !== undefined);
    const hasSpares = tokens.some(({ replacesNode }) => replacesNode !== undefined);
    const hasSpokes = tokens.some(({ isSpoke }) => isSpoke);
    const hasApprovals = tokens.some(({ needsApproval }) => needsApproval);
    const hasEphemeral = tokens.some(({ isEphemeral }) => isEphemeral);
    const nodes = hasSpares && format === "text" ? await agent.nodes() : [];
    const names = new Map(nodes.map(({ id, hostname }) => [id, hostname]));
    print(ports, format, { items: tokens, next: null }, () =>
      formatTable(
        [
          "ID",
          "ROLE",
          "USES LEFT",
          "EXPIRES",
          ...(hasGrants ? ["SITE", "LABELS"] : []),
          ...(hasSpares ? ["REPLACES"] : []),
          ...(hasSpokes ? ["SPOKE"] : []),
          ...(hasApprovals ? ["APPROVAL"] : []),
          ...(hasEphemeral ? ["EPHEMERAL"] : []),
        ],
        tokens.map((
          {
            id,
            role,
            usesLeft,
            expiresAt,
            dead,
            site = "-",
            labels = {},
            replacesNode = "-",
            isSpoke,
            needsApproval,
            isEphemeral,
          },
        ) => [
          id,
          role,
          String(usesLeft),
          dead ? "dead: its root was replaced" : expiresAt,
          ...(hasGrants ? [site, formatLabels(labels)] : []),
          ...(hasSpares ? [names.get(replacesNode) ?? replacesNode] : []),
          ...(hasSpokes ? [isSpoke ? "yes" : "no"] : []),
          ...(hasApprovals ? [needsApproval ? "yes" : "no"] : []),
          ...(hasEphemeral ? [isEphemeral ? "yes" : "no"] : []),
        ]),
      ));
    return EXIT_CODES.ok;
  },
});

const extend = command("extend", {
  brief: "Give a join token more time or more uses.",
  description:
    "The token itself does not change, so images that contain it keep working. You can extend " +
    "an expired token, but not a revoked one. Never reduces the time or the uses that are left. " +
    "Requires root on a manager.",
  examples: [
    "agent token extend 4rv3kz2mpoc5h7aq6utn2wbxye --lifetime 365d",
    "agent token extend 4rv3kz2mpoc5h7aq6utn2wbxye --uses 100",
  ],
  parameters: {
    ...client,
    token: argument(reference("TOKEN"), "Token ID or full token."),
    lifetimeMs: option(
      "--lifetime",
      duration,
      "How long the token is valid from now (default: the same duration as last time, " +
        "or unchanged with --uses).",
    ),
    uses: option("--uses", integer("N", 1), "Number of hosts that can join from now on."),
  },
  run: async (ports, { runDir, format, token, ...request }) => {
    const agent = await clusterClient(ports, runDir);
    const before = await agent.token(await idOf(ports, agent, token, "extended"));
    const after = await agent.extendToken(before.id, request);
    const { id, usesLeft, expiresAt } = after;
    print(
      ports,
      format,
      after,
      () => `Token ${id} expires at ${expiresAt}. Uses left: ${usesLeft}.\n`,
    );
    for (const warning of extensionWarnings(before, after, request.lifetimeMs)) {
      note(ports, warning);
    }
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Revoke join tokens, so that no more hosts can use them.",
  examples: ["agent token rm 4rv3kz2mpoc5h7aq6utn2wbxye"],
  parameters: {
    ...client,
    tokens: severalArguments(reference("TOKEN"), "Token IDs or full tokens."),
  },
  run: async (ports, { runDir, format, tokens }) => {
    const agent = await clusterClient(ports, runDir);
    const ids = await Promise.all(tokens.map((token) => idOf(ports, agent, token, "revoked")));
    return removeEach(ports, format, ids, (token) => agent.deleteToken(token));
  },
});

/** `agent token …` */
export const token = group("token", {
  brief: "Manage join tokens.",
  examples: ["agent token create"],
  commands: [create, ls, extend, rm],
});

/** Says what site its hosts get, where that may surprise. */
async function noteSite(ports: Ports, agent: AgentClient, token: TokenView): Promise<void> {
  const { site, isSpoke, role, usesLeft, needsApproval, replacesNode } = token;
  if (needsApproval) note(ports, "Each joining host needs approval. See agent site ls --new.");
  if (site === undefined && isSpoke) return note(ports, "Each host becomes a separate spoke.");
  if (site === undefined && (role === "manager" || usesLeft === 1 || replacesNode)) return;
  // The token is made, so the command must not fail now.
  const sites = await agent.sites().catch(() => []);
  const hasSpokes = sites.some((one) => one.isSpoke);
  if (site === undefined) {
    if (!hasSpokes) return;
    return note(
      ports,
      "Warning: hosts that use this token join hubs, so they can see every spoke. " +
        "For hosts in shops or branches, add --spoke.",
    );
  }
  if (sites.some(({ name }) => name === site)) return;
  if ((await agent.nodes()).some((node) => node.site === site)) return;
  note(ports, `There is no site ${site} yet: the first host that joins creates it.`);
  if (hasSpokes && role === "worker") note(ports, hubWarning(site));
}

/** What may surprise after an extension. */
function* extensionWarnings(
  before: TokenView,
  after: TokenView,
  wantedMs: number | undefined,
): Iterable<string> {
  const leftMs = ({ expiresAt }: TokenView): number => Date.parse(expiresAt) - Date.now();
  const isUsable = (token: TokenView): boolean => token.usesLeft > 0 && leftMs(token) > 0;
  if (after.usesLeft === 0) yield "Warning: the token is used up. To allow more hosts, add --uses.";
  if (leftMs(after) <= 0) yield "Warning: the token has expired. To extend it, add --lifetime.";
  const grantedMs = Date.parse(after.expiresAt) - Date.parse(after.extendedAt ?? after.createdAt);
  if (wantedMs !== undefined && grantedMs < wantedMs) {
    yield "Warning: the token expires earlier than requested, together with the access of the " +
      "operator who created it.";
  }
  // `node rm --revoke-tokens` leaves a token alone if it is not usable at the time.
  if (!isUsable(before) && isUsable(after) && !after.needsApproval) {
    yield "Warning: anyone who still has this token can join again, including removed hosts.";
  }
}

/** The id of a token that may be given by its text. Only the hash of its secret is sent. */
async function idOf(
  ports: Ports,
  agent: AgentClient,
  given: string,
  action: "revoked" | "extended",
): Promise<string> {
  if (!given.includes("AGT")) return given;
  ports.process.hideArgument(given);
  const { hashSecret, parseToken } = await import("../../../../lib/ca/mod.ts");
  try {
    return (await agent.token(hashSecret(parseToken(pastedSecret(given)).secret))).id;
  } catch (cause) {
    if (cause instanceof CommandError && cause.exitCode !== EXIT_CODES.failed) throw cause;
    // A leader of level 2 finds tokens only by their ids, so this one may still be valid.
    const reason = cause instanceof RefusedError && cause.problem.code === "not-found"
      ? "The leader could not find this token"
      : messageOf(cause);
    throw new CommandError(
      EXIT_CODES.failed,
      `${reason}. Nothing was ${action}. Run \`agent token ls\` to list token IDs`,
    );
  }
}
