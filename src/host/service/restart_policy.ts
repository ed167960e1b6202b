import { isThere } from "../files/mod.ts";
import { UNIT } from "./service_unit.ts";

/** The administrator's program that says what packages may do to services: Debian Policy, section 9.3.3. */
export const POLICY_PATH = "/usr/sbin/policy-rc.d";

/** Its exit status for an action that is forbidden. */
const FORBIDDEN = 101;

/** Whether a package may restart the agent. */
export async function mayRestart(): Promise<boolean> {
  if (!isThere(POLICY_PATH) || ((Deno.statSync(POLICY_PATH).mode ?? 0) & 0o111) === 0) return true;
  // By a shell, because such scripts often lack their first line.
  const args = ["-c", '"$0" "$@"', POLICY_PATH, UNIT, "restart"];
  return (await new Deno.Command("/bin/sh", { args, stdin: "null" }).output()).code !== FORBIDDEN;
}
