/**
 * What the files of the container runtime and of kubelet say.
 *
 * @module
 */
import { isThere, readIfThere } from "../files/mod.ts";

const CONTAINERD_SETTINGS = "/etc/containerd/config.toml";
/** kubelet makes it at its first start. */
const KUBELET_DIRECTORY = "/var/lib/kubelet";

/** Where a runtime looks for CNI's files. */
export interface CniDirectories {
  readonly config: string;
  readonly plugins: readonly string[];
}

/** The directories of this host's containerd. Debian's package, for one, names its own for the plugins. */
export function runtimeDirectories(): CniDirectories {
  return parseCniDirectories(readIfThere(CONTAINERD_SETTINGS) ?? "");
}

/** Reads containerd's settings of any version. Only its section for CNI has these keys. */
export function parseCniDirectories(toml: string): CniDirectories {
  const pathsOf = (key: string) =>
    [...toml.matchAll(new RegExp(String.raw`^\s*${key}\s*=\s*(\[[^\]]*\]|"[^"]*"|'[^']*')`, "gm"))]
      .flatMap(([, value = ""]) => value.match(/(?<=["'])\/[^"']*/g) ?? []);
  const plugins = pathsOf("bin_dirs?");
  return {
    config: pathsOf("conf_dir")[0] ?? "/etc/cni/net.d",
    plugins: plugins.length > 0 ? plugins : ["/opt/cni/bin"],
  };
}

/** Whether kubelet has ever run here. */
export function hasKubelet(): boolean {
  return isThere(KUBELET_DIRECTORY);
}

/** The pods' name server in the settings that kubeadm writes; null if there are none. */
export function clusterDns(): string | null {
  return parseClusterDns(readIfThere(`${KUBELET_DIRECTORY}/config.yaml`) ?? "");
}

/** The first IPv4 address of `clusterDNS`. */
export function parseClusterDns(yaml: string): string | null {
  const [, text] = /^clusterDNS:[\s\-["']*(\d+(?:\.\d+){3})\b/m.exec(yaml) ?? [];
  return text?.split(".").every((part) => Number(part) < 256) ? text : null;
}

/** The name of the configuration that a runtime takes for its pods: the first by name. Null: there is none. */
export function firstConfiguration(directory: string): string | null {
  if (!isThere(directory)) return null;
  return [...Deno.readDirSync(directory)]
    .filter(({ name, isDirectory }) => !isDirectory && /\.(conf|conflist|json)$/.test(name))
    .map(({ name }) => name).sort()[0] ?? null;
}
