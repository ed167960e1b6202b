/**
 * The text of the pods' CNI configuration. By custom, other programs add their plugins to it, as service meshes do.
 *
 * @module
 */
import { isObject, isSameJson } from "../../base/mod.ts";
import { POD_BRIDGE } from "../../kernel/mod.ts";

/** The plugins that the configuration needs, and the one that containerd calls by itself. */
export const PLUGINS = ["bridge", "host-local", "portmap", "loopback"] as const;

/** `host-local` has its leases in a directory of this name. */
export const NETWORK_NAME = "agent-pods";

/** What a configuration is made of. */
export interface PodAddressing {
  readonly prefix: string;
  readonly mtuBytes: number;
}

/** The same with what depends on the node. */
export interface ConfigurationParts extends PodAddressing {
  readonly dataDir: string;
  /** Whether the node has the plugin `bandwidth`, which serves the pods' annotations. */
  readonly hasBandwidth: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

const PORTMAP = { type: "portmap", capabilities: { portMappings: true } };
const BANDWIDTH = { type: "bandwidth", capabilities: { bandwidth: true } };

/**
 * The text that has to replace the one that was found; null: that one is right, in whatever layout. The first plugin is
 * the agent's alone. All others stay in their order.
 */
export function planConfiguration(found: string | null, parts: ConfigurationParts): string | null {
  const before = parse(found);
  const others = pluginsIn(before)
    .filter((one) => one.type !== "bridge" && (parts.hasBandwidth || !isSameJson(one, BANDWIDTH)));
  const ifLacking = (plugin: Fields) =>
    others.some(({ type }) => type === plugin.type) ? [] : [plugin];
  const plugins = [
    bridgeOf(parts),
    ...ifLacking(PORTMAP),
    ...others,
    ...parts.hasBandwidth ? ifLacking(BANDWIDTH) : [],
  ];
  // All runtimes and plugins know version 0.4.0.
  const after = { ...before, cniVersion: "0.4.0", name: NETWORK_NAME, plugins };
  return isSameJson(before, after) ? null : `${JSON.stringify(after, null, 2)}\n`;
}

/** The plugins of a text that are not among {@linkcode PLUGINS}. */
export function furtherPlugins(text: string | null): readonly string[] {
  return pluginsIn(parse(text)).map(({ type }) => `${type}`)
    .filter((type) => !PLUGINS.some((own) => own === type));
}

function pluginsIn({ plugins }: Fields): readonly Fields[] {
  return Array.isArray(plugins) ? plugins.filter(isObject) : [];
}

/** The host's table masquerades the way out, so the plugin must not. */
function bridgeOf({ prefix, mtuBytes, dataDir }: ConfigurationParts): Fields {
  return {
    type: "bridge",
    bridge: POD_BRIDGE,
    mtu: mtuBytes,
    isDefaultGateway: true,
    // A pod reaches itself through its Service.
    hairpinMode: true,
    ipam: { type: "host-local", ranges: [[{ subnet: prefix }]], dataDir },
  };
}

/** Nothing is kept of a text that is not the agent's list. */
function parse(text: string | null): Fields {
  try {
    const value: unknown = JSON.parse(text ?? "");
    return isObject(value) && value.name === NETWORK_NAME ? value : {};
  } catch {
    return {};
  }
}
