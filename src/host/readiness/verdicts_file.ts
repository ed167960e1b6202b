/** What an agent leaves to the next one of this boot. */
import { decodeUtf8, encodeUtf8, requireFormat } from "../../base/mod.ts";
import type { WorkloadVerdict } from "../../model/mod.ts";
import { unreadyOf } from "../../protocol/mod.ts";
import { READINESS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";

/** Without the file, a runtime's workloads count as healthy until it has told, and checks have no results. */
export function readVerdicts(files: RunFiles): readonly WorkloadVerdict[] {
  try {
    const bytes = files.read(READINESS_FILE);
    if (bytes === null) return [];
    // Release 0.4.0 writes and reads only `unready`.
    const { v, unready, verdicts = unready } = JSON.parse(decodeUtf8(bytes));
    requireFormat(READINESS_FILE, v, 1);
    return [...verdicts];
  } catch {
    return [];
  }
}

/** Never throws. */
export function writeVerdicts(files: RunFiles, verdicts: readonly WorkloadVerdict[]): void {
  try {
    files.remove(READINESS_FILE);
    if (verdicts.length === 0) return;
    const content = { v: 1, unready: unreadyOf(verdicts), verdicts };
    files.replace(READINESS_FILE, encodeUtf8(JSON.stringify(content)));
  } catch {
    // A full directory has a fault of its own, and no file is better than an outdated one.
  }
}
