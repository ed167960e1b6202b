import { parseSocketAddress, pastedSecret } from "../../../../base/mod.ts";
import { parsePublicAddress } from "../../../../protocol/mod.ts";
import type { TokenCreated } from "../../../../protocol/schema/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { argument, command, flag, option } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { readInputFile } from "../../input_file.ts";
import { EXIT_CODES } from "../../exit.ts";
import { joinCommand, noteToken } from "../../join_command.ts";
import { duration, labelOptions, text } from "../../options.ts";
import { siteChoice, siteName } from "../../place_options.ts";
import type { BeginOptions, Membership, Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { type Begin, begin, beginOptions, noteHowItRuns, sayTo, stay } from "./begin.ts";
import { recoverHere, requireNone, restoreHere } from "./recover.ts";

/** The first join token. It expires after a day, the default; `agent token create` makes further ones. */
const FIRST_TOKEN = { role: "worker", uses: 100 } as const;

const releaseKey = option(
  "--release-key",
  text("FILE"),
  "Trust releases signed with this OpenSSH public key. See `agent upgrade trust`.",
);

/** `agent init` */
export const init = command("init", {
  brief: "Create or recover a cluster, with this host as its manager.",
  description:
    "Makes this host the first manager of a new cluster, starts the agent, and prints the " +
    "join command for other hosts. Running it again only starts the agent if it is stopped, " +
    "and creates no token.\n\n" +
    "Use --recover on a manager whose cluster has permanently lost its quorum. It keeps the " +
    "state on this manager's disk, and discards the other managers, their endpoints, and " +
    "any writes that only they had.\n\n" +
    "Use --restore on a fresh host. It keeps the state in the backup, and discards all " +
    "previous managers, their endpoints, and any writes made after the backup.\n\n" +
    "Both also remove all operators, and all join tokens that do not require approval.",
  examples: [
    "agent init",
    "agent init --advertise 192.0.2.1 --vtep 198.51.100.1",
    "agent init --public manager.example.com",
    "agent init --recover --dry-run",
    "agent init --recover",
    "agent init --restore /root/cluster.backup",
  ],
  parameters: {
    ...begin,
    releaseKey,
    pool: option(
      "--pool",
      text("CIDR"),
      "Address pool for all networks (default: 10.64.0.0/11).",
    ),
    recover: flag(
      "--recover",
      "Recover this manager's cluster after a permanent loss of quorum. This host immediately " +
        "becomes the only manager. Stop the agent first.",
    ),
    restore: option(
      "--restore",
      text("FILE"),
      "Restore a cluster from this backup, with this host as its only manager. Reads the " +
        "recovery key from AGENT_RECOVERY_KEY or standard input.",
    ),
    dryRun: flag("--dry-run", "With --recover, only show what would be kept and discarded."),
  },
  run: async (ports, { pool, recover, restore, dryRun, releaseKey, ...options }) => {
    if (recover || restore !== undefined) {
      requireNone("a recovery", { "--release-key": releaseKey });
    }
    if (recover) return await recoverHere(ports, { ...options, pool, restore, dryRun });
    if (restore !== undefined) {
      return await restoreHere(ports, { ...options, pool, restore, dryRun });
    }
    requireNone("a new cluster", { "--dry-run": dryRun });
    const pin = await keyPinner(ports, options, releaseKey);
    const lifecycle = await ports.lifecycle();
    const membership = await lifecycle.init(
      { ...beginOptions(options), ...pin, pool },
      sayTo(ports),
    );
    const announce = () =>
      (membership.found ? announceNode : announceCluster)(ports, options, membership);
    if (options.foreground) return await stay(ports, lifecycle, options, announce);
    await announce();
    return EXIT_CODES.ok;
  },
});

/** `agent join` */
export const join = command("join", {
  brief: "Join this host to a cluster.",
  description:
    "You can also pass the token in the AGENT_JOIN_TOKEN environment variable. If the token " +
    "requires approval, the command prints a fingerprint and waits indefinitely.\n\n" +
    "On a host that already belongs to the token's cluster, the command only starts the " +
    "agent if it is stopped. An ephemeral host that was removed automatically joins again as " +
    "a new node. A host that an operator removed is refused until you run `agent leave --force`.",
  examples: [
    "agent join 192.0.2.1 --token AGTKN-1-...",
    "agent join manager.example.com --token AGTKN-1-... --site office",
    "agent join 192.0.2.1:7443 --token-file /root/token",
    "agent join manager.example.com --token-file /root/token --wait 10m --label rack=a",
  ],
  parameters: {
    ...begin,
    releaseKey,
    address: argument(
      text("ADDRESS"),
      "Address or hostname of a manager, with an optional port.",
    ),
    token: option(
      "--token",
      text("TOKEN"),
      "Join token printed by `agent init` or `agent token create`.",
    ),
    tokenFile: option(
      "--token-file",
      text("PATH"),
      "Read the token from a file, or - for standard input. Unlike --token, this keeps it out " +
        "of the process list.",
    ),
    labels: labelOptions(
      "--label",
      "Set a label on this node. Labels that a worker sets on itself grant no network access " +
        "until you confirm them with `agent node update`.",
    ),
    newSite: option(
      "--new-site",
      siteName,
      "Like --site, but create a new site, even if its name resembles an existing one.",
    ),
    waitMs: option(
      "--wait",
      duration,
      "How long to keep retrying while this host lacks its address, no manager is reachable, " +
        "or there is no leader.",
    ),
  },
  run: async (
    ports,
    { address, token, tokenFile, labels, newSite, waitMs = 0, releaseKey, ...options },
  ) => {
    const secret = readJoinToken(ports, token, tokenFile);
    const pin = await keyPinner(ports, options, releaseKey);
    const lifecycle = await ports.lifecycle();
    const membership = await lifecycle.join(
      {
        ...beginOptions(options),
        ...pin,
        ...siteChoice(options.site, newSite),
        address,
        token: secret,
        labels,
        waitMs,
      },
      sayTo(ports),
    );
    const announce = () => announceNode(ports, options, membership);
    if (options.foreground) return await stay(ports, lifecycle, options, announce);
    await announce();
    return EXIT_CODES.ok;
  },
});

/** Reads the key before anything changes. A join that is repeated at each boot must not bring back a key that was replaced since. */
async function keyPinner(
  ports: Ports,
  options: Begin,
  path: string | undefined,
): Promise<Pick<BeginOptions, "pinReleaseKeys">> {
  if (path === undefined) return {};
  const { pinKeys, pinnedKeys, readKeys } = await import("../upgrade/release_files.ts");
  const list = readKeys(ports, path);
  const pinReleaseKeys = (): Promise<void> | void => {
    const pinned = pinnedKeys(options);
    if (pinned === null) return pinKeys(options, list);
    if (list.keys.keys().every((key) => pinned.keys.has(key))) return;
    note(ports, "This host keeps its release keys. To replace them, run `agent upgrade trust`.");
  };
  return { pinReleaseKeys };
}

/** An option counts before the variable. The agent inherits the variable in neither case. */
function readJoinToken(ports: Ports, token: string | undefined, path: string | undefined): string {
  const variable = ports.process.takeVariable("AGENT_JOIN_TOKEN");
  if ((token ?? path) !== undefined) return readToken(ports, token, path);
  if (variable) return readToken(ports, variable, undefined);
  throw new CommandError(
    EXIT_CODES.usage,
    "A join token is required. Use --token or --token-file, or set AGENT_JOIN_TOKEN",
  );
}

/** The token of `--token` or `--token-file`. It hides the first from `ps`. @throws {CommandError} */
export function readToken(
  ports: Ports,
  token: string | undefined,
  path: string | undefined,
): string {
  if (token !== undefined) ports.process.hideArgument(token);
  if ((token === undefined) === (path === undefined)) {
    throw new CommandError(EXIT_CODES.usage, "Specify either --token or --token-file");
  }
  if (path === undefined) return pastedSecret(token ?? "");
  return pastedSecret(readInputFile(ports, "the token", path));
}

function announceNode(ports: Ports, { format }: Begin, membership: Membership): Promise<void> {
  const { nodeId, clusterId, found } = membership;
  const line = `This host is node ${nodeId} of cluster ${clusterId}${found ? " already" : ""}.\n`;
  print(ports, format, shown(membership), () => line);
  if (found !== "running") noteHowItRuns(ports, membership);
  return Promise.resolve();
}

async function announceCluster(
  ports: Ports,
  { runDir, format, publicAddresses }: Begin,
  membership: Membership,
): Promise<void> {
  let created: TokenCreated;
  try {
    created = await new AgentClient(runDir).createToken(FIRST_TOKEN);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(
      error.exitCode,
      "The cluster was created and the agent is running, but there is no join token yet: " +
        `${error.message}. Create one with \`agent token create\``,
      { cause: error },
    );
  }
  const { controlAddress } = membership;
  const { port } = parseSocketAddress(controlAddress);
  const { address } = parsePublicAddress(publicAddresses[0] ?? controlAddress, port);
  const command = joinCommand(address, created.token);
  const { token } = created;
  print(
    ports,
    format,
    { ...shown(membership), token, joinCommand: command },
    () => `Cluster ${membership.clusterId} created. On every other host run:\n\n    ${command}\n\n`,
  );
  noteToken(ports, created);
  noteHowItRuns(ports, membership);
}

/** Only the fields that are a stable part of the output: at run time, the object may have more. */
function shown(
  { clusterId, nodeId, controlAddress, runs, logPath, found }: Membership,
): Membership & { readonly changed: boolean } {
  return { clusterId, nodeId, controlAddress, runs, logPath, changed: found !== "running" };
}
