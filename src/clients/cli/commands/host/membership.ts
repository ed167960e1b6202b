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
import type { Membership, Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { type Begin, begin, beginOptions, noteHowItRuns, sayTo, stay } from "./begin.ts";
import { recoverHere, requireNone, restoreHere } from "./recover.ts";

/** The first join token. It expires after a day, the default; `agent token create` makes further ones. */
const FIRST_TOKEN = { role: "worker", uses: 100 } as const;

const releaseKey = option(
  "--release-key",
  text("FILE"),
  "A public key of OpenSSH. The host then runs the releases that it has signed: see agent upgrade trust.",
);

/** `agent init` */
export const init = command("init", {
  brief: "Create a cluster with this host as its first manager, or recover one.",
  description:
    "Creates a cluster with this host as its first manager, starts the agent, and prints the command that the other hosts join with. It can be repeated: then it only starts the agent if that does not run, and makes no token. With --recover, on a manager whose cluster has lost its quorum for good: keeps all that this manager's disk has, and discards the other managers with the endpoints on them, every operator, every join token without approval, and every write that only the other managers had. With --restore, on a fresh host: keeps all that the backup has, and discards all managers with the endpoints on them, every operator, every join token without approval, and every write after the backup.",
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
      "Address range for all networks; 10.64.0.0/11 by default.",
    ),
    recover: flag(
      "--recover",
      "Do not create a cluster. Recover this manager's cluster when too many managers are lost for good. This host becomes the only manager, at once. Stop the agent first.",
    ),
    restore: option(
      "--restore",
      text("FILE"),
      "Do not create a cluster. Restore the one in this backup, with this host as its only manager. The recovery key is read from the variable AGENT_RECOVERY_KEY, or from standard input.",
    ),
    dryRun: flag("--dry-run", "With --recover: only show what would be kept and discarded."),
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
    const membership = await lifecycle.init({ ...beginOptions(options), pool }, sayTo(ports));
    await pin();
    const announce = () =>
      (membership.found ? announceNode : announceCluster)(ports, options, membership);
    if (options.foreground) return await stay(ports, lifecycle, options, announce);
    await announce();
    return EXIT_CODES.ok;
  },
});

/** `agent join` */
export const join = command("join", {
  brief: "Make this host a node of a cluster.",
  description:
    "The token can also be in the variable AGENT_JOIN_TOKEN. The command can be repeated: on a node of the token's cluster, it only starts the agent if that does not run. If the token needs an approval, the command prints a fingerprint, and waits without a limit.",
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
      "Address or host name of a manager, with or without a port.",
    ),
    token: option(
      "--token",
      text("TOKEN"),
      "The join token that agent init or agent token create printed.",
    ),
    tokenFile: option(
      "--token-file",
      text("PATH"),
      "A file with the token, or - for standard input; unlike --token, this never shows in ps.",
    ),
    labels: labelOptions(
      "--label",
      "A label; can be given several times. A worker's labels allow it on no network until agent node update sets them.",
    ),
    newSite: option(
      "--new-site",
      siteName,
      "Like --site, for a site that must not exist yet. It may resemble the name of one that does.",
    ),
    waitMs: option(
      "--wait",
      duration,
      "How long to try again while no manager answers, or none leads.",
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
        ...siteChoice(options.site, newSite),
        address,
        token: secret,
        labels,
        waitMs,
      },
      sayTo(ports),
    );
    await pin();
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
): Promise<() => Promise<void> | void> {
  if (path === undefined) return () => {};
  const { pinKeys, pinnedKeys, readKeys } = await import("../upgrade/release_files.ts");
  const list = readKeys(ports, path);
  return () => {
    const pinned = pinnedKeys(options);
    if (pinned === null) return pinKeys(options, list);
    if (list.keys.keys().every((key) => pinned.keys.has(key))) return;
    note(ports, "This host keeps its release keys. `agent upgrade trust` replaces them.");
  };
}

/** An option counts before the variable. The agent inherits the variable in neither case. */
function readJoinToken(ports: Ports, token: string | undefined, path: string | undefined): string {
  const variable = ports.process.takeVariable("AGENT_JOIN_TOKEN");
  if ((token ?? path) !== undefined) return readToken(ports, token, path);
  if (variable) return readToken(ports, variable, undefined);
  throw new CommandError(
    EXIT_CODES.usage,
    "Give the token by --token or by --token-file, or in the variable AGENT_JOIN_TOKEN",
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
    throw new CommandError(EXIT_CODES.usage, "Give the token by --token or by --token-file");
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
      `The cluster is created and the agent runs, but there is no join token yet: ${error.message}. ` +
        "`agent token create` makes one",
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
    () =>
      `Cluster ${membership.clusterId} is created. On every other host run:\n\n    ${command}\n\n`,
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
