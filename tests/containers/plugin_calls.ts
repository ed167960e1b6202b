import assert from "node:assert/strict";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";

/** The worker `host` has the plugin. Each claim begins with the empty namespaces `a` and `b`. */
export interface PluginScene {
  readonly cluster: Cluster;
  readonly host: ClusterHost;
}

/** Tests by their names. */
export type Claims = Readonly<Record<string, (scene: PluginScene) => Promise<void>>>;

/** Calls a plugin with no other environment than `env`. Returns its JSON, or rejects with its output. */
async function call(
  host: ClusterHost,
  command: readonly string[],
  input: object | string,
  env: Readonly<Record<string, string>> = {},
) {
  const { status, stdout, stderr } = await host.lab.output([
    ...["sh", "-c", 'printf %s "$0" | env -i "$@"'],
    typeof input === "string" ? input : JSON.stringify(input, null, 1),
    ...Object.entries(env).map(([name, value]) => `${name}=${value}`),
    ...command,
  ]);
  assert.equal(stderr, "");
  const output = stdout === "" ? null : JSON.parse(stdout);
  if (status !== 0) throw Object.assign(new Error(stdout), output);
  return output;
}

/** The variables for `eth0` of a container whose namespace has its name. */
export const container = (name: string) => ({
  CNI_CONTAINERID: name,
  CNI_IFNAME: "eth0",
  CNI_NETNS: `/run/netns/${name}`,
});

/** Calls the plugin by CNI, by default for the container `a` on `shop`. A text is the whole input. */
export function cni(
  host: ClusterHost,
  command: string,
  config: object | string = {},
  env: Readonly<Record<string, string>> = container("a"),
  plugin = "/opt/cni/bin/agent",
) {
  const usual = { cniVersion: "1.1.0", name: "shop", type: "agent" };
  const input = typeof config === "string" ? config : { ...usual, ...config };
  return call(host, [plugin], input, { CNI_COMMAND: command, ...env });
}

/** Calls the plugin as netavark does. */
export function netavark(host: ClusterHost, command: string, input: object | string = "") {
  return call(host, ["/usr/local/libexec/netavark/agent", ...command.split(" ")], input);
}
