import { run } from "../../scripts/packing/commands.ts";

/** Root, as a container has it. */
export const WITHOUT_CAPABILITIES: readonly string[] = [
  ...["setpriv", "--bounding-set", "-net_admin,-sys_admin,-sys_module,-sys_ptrace"],
  ...["--inh-caps", "-all"],
];

/** The same, where no further user namespace can be made. */
export const WITHOUT_NAMESPACES: readonly string[] = [
  ...["unshare", "--user", "--map-root-user", "sh", "-c"],
  ...['echo 0 >/proc/sys/user/max_user_namespaces && exec "$@"', "sh", ...WITHOUT_CAPABILITIES],
];

/** The output of a demo that must pass. */
export async function demoUnder(wrapper: readonly string[]): Promise<string> {
  // No host of the lab can reach it.
  const env = { http_proxy: "http://127.0.0.1:9" };
  const { code, stdout, stderr } = await run([...wrapper, "scripts/demo"], { env });
  if (code !== 0) throw new Error(`The demo has failed:\n${stdout}${stderr}`);
  return stdout;
}
