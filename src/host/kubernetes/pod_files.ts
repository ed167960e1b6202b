/**
 * The files of the pod network.
 *
 * The configuration is a plain file that outlasts a reboot, so no runtime turns to a different one. It names a link as the
 * place of the pods' leases, and that leads into the run directory. After a reboot the link leads nowhere, so `host-local`
 * fails, and no pod starts. The agent makes the directory when the kernel has the guard.
 *
 * @module
 */
import { encodeUtf8, FormatError, requireFormat } from "../../base/mod.ts";
import { deletePodBridge, type Host, readPodBridge } from "../../kernel/mod.ts";
import { writeFileDurably } from "../../lib/sys/mod.ts";
import { isThere, JsonFile, jsonLine, readIfThere, removeIfThere } from "../files/mod.ts";
import { HostError, type NodeFiles } from "../mod.ts";
import {
  type ConfigurationParts,
  furtherPlugins,
  NETWORK_NAME,
  planConfiguration,
} from "./configuration.ts";

/** The file's name. It sorts before those of flannel, Calico and Podman, and after that of Multus. */
export const CONFIGURATION = "10-agent.conflist";

const SETTING_FILE = "kubernetes.json";

/** What the state directory has from `agent kubernetes enable` until all is removed again. */
export interface PodSetting {
  /** Where the configuration is. */
  readonly configDirectory: string;
  /** Null: where the runtime's settings say. */
  readonly pluginDirectory: string | null;
  /** The prefix that the runtime was given last. A bridge with this prefix is ours. */
  readonly prefix: string | null;
}

/** Where the files and the bridge are. */
export interface PodPlaces {
  readonly host: Host;
  readonly files: NodeFiles;
  readonly runDir: string;
}

/** The addresses of pods that have lost their interfaces, and that Kubernetes still lists. */
export interface CutOffLeases {
  readonly addresses: readonly string[];
  /** It has a file for each. */
  readonly directory: string;
}

/** Null: Kubernetes is not enabled. @throws {HostError} for a damaged file, and for that of a later release */
export function readSetting(files: NodeFiles): PodSetting | null {
  const file = new JsonFile<Partial<PodSetting> & { readonly v?: unknown }>(files, SETTING_FILE);
  const what = `The file ${SETTING_FILE} in the state directory`;
  try {
    const saved = file.read();
    if (saved === undefined) return null;
    const { v, configDirectory, pluginDirectory = null, prefix = null } = saved;
    requireFormat(what, v, 1);
    if (typeof configDirectory !== "string") throw new TypeError("it names no directory");
    return { configDirectory, pluginDirectory, prefix };
  } catch (cause) {
    if (!file.isPresent) throw cause;
    const message = cause instanceof FormatError
      ? cause.message
      : `${what} is damaged. Remove it, then repeat \`agent kubernetes enable\``;
    throw new HostError("unavailable", message, { cause });
  }
}

/** Durable when it returns. */
export function writeSetting(files: NodeFiles, setting: PodSetting): void {
  new JsonFile(files, SETTING_FILE, jsonLine).write({ v: 1, ...setting });
}

/** The path of the configuration. */
export function configurationOf({ configDirectory }: PodSetting): string {
  return `${configDirectory}/${CONFIGURATION}`;
}

/** Whether the runtime has a configuration with which pods start. */
export function isConfigured(setting: PodSetting): boolean {
  return isThere(configurationOf(setting)) && isThere(gateOf(setting));
}

/** The plugins that the configuration names beside the standard ones. */
export function addedPlugins(setting: PodSetting): readonly string[] {
  return furtherPlugins(readIfThere(configurationOf(setting)));
}

/** Gives the runtime this configuration, and then lets pods have addresses. Returns false if it has the text already. */
export function configure(
  { host, runDir }: PodPlaces,
  setting: PodSetting,
  parts: Omit<ConfigurationParts, "dataDir">,
): boolean {
  const [path, gate, leases] = [configurationOf(setting), gateOf(setting), leasesIn(runDir)];
  Deno.mkdirSync(setting.configDirectory, { recursive: true, mode: 0o755 });
  // First, or `host-local` would make a directory there that outlasts a reboot.
  if (targetOf(gate) !== leases) {
    removeIfThere(gate);
    Deno.symlinkSync(leases, gate);
  }
  const text = planConfiguration(readIfThere(path), { ...parts, dataDir: gate });
  // containerd ignores a file that is merely created, and notices a rename. CRI-O skips one that a power cut has emptied.
  if (text !== null) writeFileDurably(path, encodeUtf8(text), 0o644);
  if (!isThere(leases)) {
    // A pod that was refused leaves a bridge whose MAC address is zero. The plugin `bridge` then fails to fix that address,
    // so it would change with the pods, and their neighbour entries of the gateway would be wrong.
    if (readPodBridge(host)?.prefixes.length === 0) deletePodBridge(host);
    Deno.mkdirSync(leases, { recursive: true, mode: 0o700 });
  }
  return text !== null;
}

/** Removes the configuration, and then the link to the leases. */
export function unconfigure(setting: PodSetting): void {
  for (const suffix of ["", ".new"]) removeIfThere(configurationOf(setting) + suffix);
  removeIfThere(gateOf(setting));
}

/** Whether a bridge with these prefixes was made from the agent's configuration. */
export function isOwnBridge(prefixes: readonly string[], { prefix }: PodSetting): boolean {
  return prefix !== null && prefixes.every((one) => one === prefix);
}

/**
 * Removes the configuration, and then the bridge with its pods' interfaces. The setting stays. So do the leases, because
 * Kubernetes still lists those pods with their addresses. The runtime releases each when its pod is deleted.
 */
export function cutPodsOff({ host, runDir }: PodPlaces, setting: PodSetting): void {
  unconfigure(setting);
  const bridge = readPodBridge(host);
  if (bridge !== null && isOwnBridge(bridge.prefixes, setting)) deletePodBridge(host);
  const leases = readLeases(runDir);
  if (leases.size === 0) removeIfThere(directoryIn(runDir));
  else Deno.writeTextFileSync(cutOffIn(runDir), [...leases.values()].join("\n"));
}

/** The leases that pods have kept since they were cut off. */
export function cutOffLeases({ runDir }: PodPlaces): CutOffLeases {
  const holders = new Set(readIfThere(cutOffIn(runDir))?.split("\n"));
  const kept = holders.size === 0 ? [] : [...readLeases(runDir)];
  return {
    addresses: kept.filter(([, holder]) => holders.has(holder)).map(([ip]) => ip),
    directory: `${leasesIn(runDir)}/${NETWORK_NAME}`,
  };
}

/** Undoes all of `agent kubernetes enable` but the host's interface and the leases of pods. Call it before the guard goes. */
export function removePodNetwork(places: PodPlaces): void {
  const setting = readSetting(places.files);
  if (setting === null) return;
  cutPodsOff(places, setting);
  places.files.remove(SETTING_FILE);
}

/** The id of each pod's sandbox, by address. `host-local` has a file for each address, whose first line is that id. */
function readLeases(runDir: string): ReadonlyMap<string, string> {
  const directory = `${leasesIn(runDir)}/${NETWORK_NAME}`;
  const names = isThere(directory) ? [...Deno.readDirSync(directory)].map(({ name }) => name) : [];
  return new Map(
    names.filter((name) => /^[0-9.]+$/.test(name)).sort()
      .map((ip) => [ip, readIfThere(`${directory}/${ip}`)?.split(/\s/)[0] ?? ""]),
  );
}

/** Null: it is no link. */
function targetOf(path: string): string | null {
  try {
    return Deno.readLinkSync(path);
  } catch {
    return null;
  }
}

/** The runtime has a working directory of its own, so the path is absolute. */
const directoryIn = (runDir: string) =>
  `${runDir.startsWith("/") ? "" : `${Deno.cwd()}/`}${runDir}/kubernetes`;
const leasesIn = (runDir: string) => `${directoryIn(runDir)}/leases`;
const cutOffIn = (runDir: string) => `${directoryIn(runDir)}/cut-off`;
/** Its name is in the error of a pod that has to wait. */
const gateOf = ({ configDirectory }: PodSetting) => `${configDirectory}/agent-ready`;
