/**
 * The files of the pod network.
 *
 * The configuration and the pods' leases are in the run directory, so a reboot removes them. The runtime's directory has
 * only a link. While that leads nowhere, containerd starts no pod, and does not turn to a different configuration either.
 *
 * @module
 */
import { decodeUtf8, encodeUtf8, FormatError, requireFormat } from "../../base/mod.ts";
import { deletePodBridge, type Host, POD_BRIDGE, readPodBridge } from "../../kernel/mod.ts";
import { isThere, readIfThere, removeIfThere } from "../files/mod.ts";
import { HostError, type NodeFiles } from "../mod.ts";

/** The link's name. It sorts before those of flannel, Calico and Podman, and after that of Multus. */
export const CONFIGURATION = "10-agent.conflist";

/** The plugins that the configuration names, and the one that containerd calls by itself. */
export const PLUGINS = ["bridge", "host-local", "portmap", "loopback"] as const;

const SETTING_FILE = "kubernetes.json";

/** What the state directory has from `agent kubernetes enable` until all is removed again. */
export interface PodSetting {
  /** Where the link is. */
  readonly configDirectory: string;
  /** Null: where the runtime's settings say. */
  readonly pluginDirectory: string | null;
  /** The prefix that the runtime was given last. A bridge with this prefix is ours. */
  readonly prefix: string | null;
}

/** What a configuration is made of. */
export interface PodAddressing {
  readonly prefix: string;
  readonly mtuBytes: number;
}

/** Where the files and the bridge are. */
export interface PodPlaces {
  readonly host: Host;
  readonly files: NodeFiles;
  readonly runDir: string;
}

/** Null: Kubernetes is not enabled. @throws {HostError} for a damaged file, and for that of a later release */
export function readSetting(files: NodeFiles): PodSetting | null {
  const bytes = files.read(SETTING_FILE);
  if (bytes === null) return null;
  const what = `The file ${SETTING_FILE} in the state directory`;
  try {
    const saved: Partial<PodSetting> & { readonly v?: unknown } = JSON.parse(decodeUtf8(bytes));
    const { v, configDirectory, pluginDirectory = null, prefix = null } = saved;
    requireFormat(what, v, 1);
    if (typeof configDirectory !== "string") throw new TypeError("it names no directory");
    return { configDirectory, pluginDirectory, prefix };
  } catch (cause) {
    const message = cause instanceof FormatError
      ? cause.message
      : `${what} is damaged: remove it, then repeat \`agent kubernetes enable\``;
    throw new HostError("unavailable", message, { cause });
  }
}

/** Durable when it returns. */
export function writeSetting(files: NodeFiles, setting: PodSetting): void {
  files.write(SETTING_FILE, encodeUtf8(`${JSON.stringify({ v: 1, ...setting })}\n`));
}

/** The path of the link. */
export function linkOf({ configDirectory }: PodSetting): string {
  return `${configDirectory}/${CONFIGURATION}`;
}

/** Whether the runtime can read the agent's configuration. */
export function isConfigured({ runDir }: PodPlaces, setting: PodSetting): boolean {
  const own = readIfThere(targetIn(runDir));
  return own !== null && readIfThere(linkOf(setting)) === own;
}

/** Gives the runtime this configuration. Returns false if it has it already. */
export function configure(
  { runDir }: PodPlaces,
  setting: PodSetting,
  pods: PodAddressing,
): boolean {
  const [link, target] = [linkOf(setting), targetIn(runDir)];
  const text = configurationText(pods, `${directoryIn(runDir)}/leases`);
  // The new link is made first and renamed last. If it is there, the runtime has not been told.
  if (readIfThere(target) === text && readIfThere(link) === text && !isThere(`${link}.new`)) {
    return false;
  }
  removeIfThere(`${link}.new`);
  Deno.mkdirSync(directoryIn(runDir), { recursive: true, mode: 0o700 });
  Deno.mkdirSync(setting.configDirectory, { recursive: true, mode: 0o755 });
  Deno.symlinkSync(target, `${link}.new`);
  Deno.writeTextFileSync(`${target}.new`, text);
  Deno.renameSync(`${target}.new`, target);
  // containerd watches only its own directory, and ignores a file that is merely created. It notices a rename.
  Deno.renameSync(`${link}.new`, link);
  return true;
}

/** Removes the link. */
export function unlink(setting: PodSetting): void {
  for (const suffix of ["", ".new"]) removeIfThere(linkOf(setting) + suffix);
}

/** Whether a bridge with these prefixes was made from the agent's configuration. */
export function isOwnBridge(prefixes: readonly string[], { prefix }: PodSetting): boolean {
  return prefix !== null && prefixes.every((one) => one === prefix);
}

/** Removes the configuration, then the bridge with its pods' interfaces, then their leases. The setting stays. */
export function removePods({ host, runDir }: PodPlaces, setting: PodSetting): void {
  unlink(setting);
  const bridge = readPodBridge(host);
  if (bridge !== null && isOwnBridge(bridge.prefixes, setting)) deletePodBridge(host);
  removeIfThere(directoryIn(runDir));
}

/** Undoes all of `agent kubernetes enable` but the host's interface. Call it before the guard goes. */
export function removePodNetwork(places: PodPlaces): void {
  const setting = readSetting(places.files);
  if (setting === null) return;
  removePods(places, setting);
  places.files.remove(SETTING_FILE);
}

/** The runtime has a working directory of its own, so the path is absolute. */
const directoryIn = (runDir: string) =>
  `${runDir.startsWith("/") ? "" : `${Deno.cwd()}/`}${runDir}/kubernetes`;
const targetIn = (runDir: string) => `${directoryIn(runDir)}/pods.conflist`;

/** The host's table masquerades the way out, so the plugin must not. All runtimes and plugins know version 0.4.0. */
function configurationText({ prefix, mtuBytes }: PodAddressing, dataDir: string): string {
  const plugins = [{
    type: "bridge",
    bridge: POD_BRIDGE,
    mtu: mtuBytes,
    isDefaultGateway: true,
    // A pod reaches itself through its Service.
    hairpinMode: true,
    ipam: { type: "host-local", ranges: [[{ subnet: prefix }]], dataDir },
  }, { type: "portmap", capabilities: { portMappings: true } }];
  return `${JSON.stringify({ cniVersion: "0.4.0", name: "agent-pods", plugins }, null, 2)}\n`;
}
