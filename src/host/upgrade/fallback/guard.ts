/** Installs and calls `guard.sh`, the only code that restores a program. */
import { resolve } from "node:path";
import { decodeUtf8, encodeUtf8, shellQuote } from "../../../base/mod.ts";
import type { Directories } from "../../../model/mod.ts";
import { FAILURES_FILE, FALLBACK_VETO_FILE, GUARD_FILE, StateFiles } from "../../files/mod.ts";
import { RUN_GUARD } from "../../service/mod.ts";
import script from "./guard.sh" with { type: "text" };

/** Writes the script that restores the files `program` and `unit`. */
export function writeGuard({ stateDir, runDir }: Directories, program: string, unit: string): void {
  const paths: Readonly<Record<string, string>> = {
    STATE: resolve(stateDir),
    PROGRAM: program,
    UNIT: unit,
    FAILURES: resolve(runDir, FAILURES_FILE),
    VETO: resolve(runDir, FALLBACK_VETO_FILE),
  };
  const text = script.replace(/@([A-Z]+)@/g, (_, name: string) => shellQuote(paths[name] ?? ""));
  new StateFiles(stateDir).write(GUARD_FILE, encodeUtf8(text));
}

/** Restores the previous program and its unit. @throws with the script's message */
export async function restoreNow(stateDir: string, reason: string): Promise<void> {
  const { code, stderr } = await new Deno.Command("/bin/sh", {
    args: ["-c", RUN_GUARD, resolve(stateDir, GUARD_FILE), "return", reason],
    // This program may have been started with an empty PATH.
    env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin" },
    stdin: "null",
  }).output();
  if (code === 0) return;
  throw new Error(decodeUtf8(stderr).trim() || `The fallback script exited with status ${code}`);
}
