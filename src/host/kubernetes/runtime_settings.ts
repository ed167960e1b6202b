/**
 * The settings of containerd and of kubelet. Only a node of Kubernetes loads this module, because of its parsers.
 *
 * @module
 */
import { parse as parseToml } from "smol-toml";
import { parse as parseYaml } from "yaml";
import { IpAddress, isObject } from "../../base/mod.ts";
import { readIfThere } from "../files/mod.ts";
import { KUBELET_DIRECTORY } from "./runtime.ts";

const CONTAINERD_SETTINGS = "/etc/containerd/config.toml";

/** Where a runtime looks for CNI's files. */
export interface CniDirectories {
  readonly config: string;
  readonly plugins: readonly string[];
}

/** The directories of this host's containerd. Debian's package, for one, names its own for the plugins. */
export function runtimeDirectories(): CniDirectories {
  return parseCniDirectories(readIfThere(CONTAINERD_SETTINGS) ?? "");
}

/** Reads containerd's settings of any version. Only its section for CNI has these keys, and each version names it differently. */
export function parseCniDirectories(toml: string): CniDirectories {
  const settings = unlessInvalid(() => parseToml(toml, { integersAsBigInt: "asNeeded" }));
  const plugins = [...pathsAt(settings, "bin_dir"), ...pathsAt(settings, "bin_dirs")];
  return {
    config: pathsAt(settings, "conf_dir")[0] ?? "/etc/cni/net.d",
    plugins: plugins.length > 0 ? plugins : ["/opt/cni/bin"],
  };
}

/** The pods' name server in the settings that kubeadm writes; null if there are none. */
export function clusterDns(): string | null {
  return parseClusterDns(readIfThere(`${KUBELET_DIRECTORY}/config.yaml`) ?? "");
}

/** The first IPv4 address of `clusterDNS`. */
export function parseClusterDns(yaml: string): string | null {
  const settings: unknown = unlessInvalid(() =>
    parseYaml(yaml, { logLevel: "error", uniqueKeys: false })
  );
  const addresses = isObject(settings) ? [settings.clusterDNS].flat().map(String) : [];
  return addresses.find((text) => unlessInvalid(() => IpAddress.parse(text).family) === 4) ?? null;
}

/** The absolute paths that this key has in a table, and in those below it. */
function pathsAt(table: unknown, key: string): string[] {
  if (!isObject(table)) return [];
  const own = [table[key]].flat().filter((path) => typeof path === "string").filter((path) =>
    path.startsWith("/")
  );
  return [...own, ...Object.values(table).flatMap((inner) => pathsAt(inner, key))];
}

/** Neither program starts with invalid settings, and each reports them itself. */
function unlessInvalid<Value>(parse: () => Value): Value | null {
  try {
    return parse();
  } catch {
    return null;
  }
}
