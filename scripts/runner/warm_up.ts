/**
 * Does a guest's preparations in this kernel. A guest is about five times slower at them, and its caches end with it.
 *
 * Failures are ignored: the guest then does the work itself, and its tests report what is wrong.
 *
 * @module
 */
import { capture } from "./capture.ts";
import type { Setting } from "./jobs.ts";
import { hasOwnNetwork } from "./supplies.ts";

let template: Promise<string | undefined> | undefined;

/** The directory with the unpacked program and its warm caches. It is made once per run. */
export function runtimeTemplate(setting: Setting): Promise<string | undefined> {
  return template ??= makeTemplate(setting);
}

async function makeTemplate(setting: Setting): Promise<string | undefined> {
  if (!hasOwnNetwork()) return undefined;
  const directory = `${setting.work}/runtime-template`;
  const command = [Deno.execPath(), "run", "-A", "--no-check", "tests/lab/cluster/warm_runtime.ts"];
  const env = { ...Deno.env.toObject(), AGENT_LAB_RUNTIME: directory, AGENT_LAB_HOSTS: "bare" };
  const { status } = await capture(command, { cpu: setting.cpu, env, apart: "machine" }, setting);
  return status === 0 ? directory : undefined;
}

/** Parses and transpiles a module and its imports into Deno's cache, which the guest reads. */
export async function cacheModules(entry: string, setting: Setting): Promise<void> {
  const command = [Deno.execPath(), "cache", `--config=${Deno.cwd()}/deno.json`, entry];
  const apart = hasOwnNetwork() ? "machine" : "processes";
  await capture(command, { cpu: setting.cpu, apart }, setting);
}
