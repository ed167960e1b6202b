import { shellQuote } from "../../base/mod.ts";
import { isReadOnly } from "../../lib/layout/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { NEWEST_VERSION, VERSIONS } from "./cni.ts";
import { DEFAULT_WAIT_SECONDS } from "./container.ts";
import { ERROR_CODES } from "./errors.ts";

/** The first is for all CNI runtimes, the second for netavark. No package owns these directories. */
const PLUGIN_DIRECTORIES = ["/opt/cni/bin", "/usr/local/libexec/netavark"];
/** Distributions make their runtimes look here. The plugin is installed in those that exist. */
const PACKAGED_DIRECTORIES = ["/usr/lib/cni", "/usr/libexec/cni"];
const CONFIG_DIRECTORY = "/etc/cni/net.d";
/** A host that has one of these is taken for a node of Kubernetes. */
const KUBERNETES_PATHS = ["/etc/kubernetes", "/var/lib/kubelet"];
/** The name of the plugin's file, and so its `type` in CNI and its driver in netavark. */
const PLUGIN = "agent";
const USE_DIRECTORY =
  "Choose a writable directory with --directory, and configure the runtime to use it";
const ROOTLESS =
  "Rootless Podman cannot use the agent driver, because only root may attach a container. " +
  "Run Podman as root, or create the container with --network none and have root run agent attachment add";

type Warn = (line: string) => void;

/**
 * The files by which runtimes find the plugin and its networks. A list in the state directory has the files and
 * directories that were made, so that exactly those are removed. Functions return the paths of the files.
 */
export class CniFiles {
  readonly #directories: Directories;
  readonly #list: string;

  /** Takes the directories of the agent that the plugin talks to. */
  constructor({ stateDir, runDir }: Directories) {
    this.#directories = { stateDir: absolute(stateDir), runDir: absolute(runDir) };
    this.#list = `${stateDir}/cni.files`;
  }

  /** Whether the plugin is installed. */
  hasPlugin(): boolean {
    return this.#made().some((path) => path.endsWith(`/${PLUGIN}`));
  }

  /**
   * Installs the plugin, by default in each writable directory where runtimes look for it.
   *
   * @param command command line that starts this program
   */
  install(command: readonly string[], directory: string | undefined, warn: Warn): string[] {
    const usual = [...PLUGIN_DIRECTORIES, ...PACKAGED_DIRECTORIES.filter(exists)];
    const wanted = directory === undefined ? usual : [absolute(directory)];
    const skipped = wanted.every(isReadOnly) ? [] : wanted.filter(isReadOnly);
    if (skipped.length > 0) {
      warn(
        `Skipped read-only ${
          skipped.join(", ")
        }. If your runtime looks only there, use --directory`,
      );
    }
    const paths = wanted.filter((one) => !skipped.includes(one)).map((one) => `${one}/${PLUGIN}`);
    return this.#write(paths, pluginScript(command, this.#directories), 0o755);
  }

  /** Makes the installed plugins, if there are any, run this command line. */
  refresh(command: readonly string[]): string[] {
    const paths = this.#made().filter((path) => path.endsWith(`/${PLUGIN}`) && exists(path));
    return this.#write(paths, pluginScript(command, this.#directories), 0o755);
  }

  /** Writes the configuration of a network, unless Kubernetes would put its pods on that network. */
  addNetwork(
    name: string,
    options: {
      readonly directory?: string | undefined;
      readonly waitSeconds?: number | undefined;
      readonly sandboxed?: boolean;
    },
  ): string[] {
    const { directory = CONFIG_DIRECTORY, waitSeconds = DEFAULT_WAIT_SECONDS, sandboxed } = options;
    refusePodNetwork(absolute(directory), configName(name));
    const capabilities = { portMappings: true, aliases: true, ips: true, mac: true };
    // Runtimes that know `cniVersions` choose the newest. All others know 0.4.0.
    const config = {
      cniVersion: "0.4.0",
      cniVersions: VERSIONS,
      name,
      // Several runtimes share the file. Each would list only its own containers, and CRI-O does so at each start.
      disableGC: true,
      plugins: [{ type: PLUGIN, waitSeconds, ...(sandboxed && { sandboxed }), capabilities }],
    };
    const path = `${absolute(directory)}/${configName(name)}`;
    return this.#write([path], `${JSON.stringify(config, null, 2)}\n`, 0o644);
  }

  /** Removes the configurations of a network. */
  removeNetwork(name: string): string[] {
    return this.#remove(this.#made().filter((path) => path.endsWith(`/${configName(name)}`)));
  }

  /** Removes the plugin and all configurations. Read-only files stay, so that they do not keep a host from leaving. */
  removeAll(warn: Warn): string[] {
    const fixed = this.#made().filter((path) => exists(path) && isReadOnly(path));
    if (fixed.length > 0) warn(`Could not remove read-only ${fixed.join(", ")}`);
    return this.#remove(this.#made().filter((path) => !fixed.includes(path)));
  }

  /** In the order in which they were made. A directory ends with a slash. */
  #made(): string[] {
    return exists(this.#list) ? Deno.readTextFileSync(this.#list).split("\n").filter(Boolean) : [];
  }

  #write(paths: string[], text: string, mode: number): string[] {
    const made = this.#made();
    const foreign = paths.find((path) => exists(path) && !made.includes(path));
    if (foreign !== undefined) {
      throw new Error(`${foreign} exists, but was not written by this agent. Remove it first`);
    }
    const fixed = paths.find(isReadOnly);
    if (fixed !== undefined) {
      throw new Error(
        `Cannot write ${fixed}, because its directory is read-only. ${USE_DIRECTORY}`,
      );
    }
    for (const path of paths) {
      const parents = [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
      const missing = parents.filter((parent) => !exists(parent));
      // Listed first, so that a crash leaves no file that the list lacks.
      const lines = [...missing, path].filter((one) => !made.includes(one)).map((one) =>
        `${one}\n`
      );
      Deno.writeTextFileSync(this.#list, lines.join(""), { append: true, mode: 0o600 });
      for (const parent of missing) Deno.mkdirSync(parent, { recursive: true, mode: 0o755 });
      replaceFile(path, text, mode);
    }
    return paths;
  }

  #remove(paths: readonly string[]): string[] {
    for (const path of paths.toReversed().filter(exists)) {
      if (!path.endsWith("/") || namesIn(path).length === 0) Deno.removeSync(path);
    }
    const left = this.#made().filter((path) => !paths.includes(path));
    if (left.length > 0) replaceFile(this.#list, `${left.join("\n")}\n`, 0o600);
    else if (exists(this.#list)) Deno.removeSync(this.#list);
    return paths.filter((path) => !path.endsWith("/"));
  }
}

const configName = (network: string) => `agent-${network}.conflist`;

/** The script answers `VERSION` itself, because Podman asks once for each network at most of its commands. */
function pluginScript(command: readonly string[], { stateDir, runDir }: Directories): string {
  const words = [...command, "cni-plugin", "--state-dir", stateDir, "--run-dir", runDir, "--"];
  // The program could not even start for such a user. netavark reads `error`, and CNI the other fields.
  const refusal = {
    cniVersion: NEWEST_VERSION,
    code: ERROR_CODES.refused,
    msg: ROOTLESS,
    error: ROOTLESS,
  };
  return String.raw`#!/bin/sh
# The agent's plugin for CNI and netavark. "agent cni uninstall" removes it.
if [ "$CNI_COMMAND" = VERSION ]; then
  version=$(PATH=/usr/bin:/bin sed -zn 's/.*"cniVersion"\s*:\s*"\([0-9.]*\)".*/\1\n/p')
  [ -n "$version" ] || version=${NEWEST_VERSION}
  printf '{"cniVersion":"%s","supportedVersions":${JSON.stringify(VERSIONS)}}\n' "$version"
  exit
fi
if [ "${"$"}{_CONTAINERS_ROOTLESS_UID:-0}" != 0 ] && [ ! -w ${
    shellQuote(`${runDir}/agent.sock`)
  } ]; then
  echo ${shellQuote(JSON.stringify(refusal))}
  exit 1
fi
exec ${words.map(shellQuote).join(" ")} "$@"
`;
}

/** Kubernetes takes the first file of a `net.d` by name as the network of all pods. */
function refusePodNetwork(directory: string, file: string): void {
  const sign = KUBERNETES_PATHS.find(exists);
  if (sign === undefined || !directory.endsWith("/cni/net.d")) return;
  const comesFirst = (name: string) =>
    /^(?!agent-).*\.(conf|conflist|json)$/.test(name) && name < file;
  if (namesIn(directory).some(comesFirst)) return;
  throw new Error(
    `${directory}/${file} would become the network for all pods, because this host runs ` +
      `Kubernetes (${sign}). Install the pod network first, or use a different --directory`,
  );
}

/** A runtime may read the file at any moment. */
function replaceFile(path: string, text: string, mode: number): void {
  Deno.writeTextFileSync(`${path}.partial`, text, { mode });
  Deno.renameSync(`${path}.partial`, path);
}

function absolute(path: string): string {
  const parts = (path.startsWith("/") ? path : `${Deno.cwd()}/${path}`).split("/");
  return `/${parts.filter((part) => part !== "" && part !== ".").join("/")}`;
}

function namesIn(directory: string): string[] {
  return exists(directory) ? [...Deno.readDirSync(directory)].map(({ name }) => name) : [];
}

function exists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
