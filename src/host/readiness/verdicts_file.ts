/** What an agent leaves to the next one of this boot. */
import { requireFormat } from "../../base/mod.ts";
import type { WorkloadVerdict } from "../../model/mod.ts";
import { unreadyOf } from "../../protocol/mod.ts";
import { JsonFile, READINESS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";

/** Release 0.4.0 writes and reads only `unready`. */
interface Stored {
  readonly v: number;
  readonly unready: readonly WorkloadVerdict[];
  readonly verdicts?: readonly WorkloadVerdict[];
}

/** Without the file, a runtime's workloads count as healthy until it has told, and checks have no results. */
export function readVerdicts(files: RunFiles): readonly WorkloadVerdict[] {
  const file = new JsonFile<Stored>(files, READINESS_FILE);
  return file.tryRead(({ v, unready, verdicts = unready }) => {
    requireFormat(READINESS_FILE, v, 1);
    return [...verdicts];
  }) ?? [];
}

/** Never throws. It removes the file first, because no file is better than an outdated one. */
export function writeVerdicts(files: RunFiles, verdicts: readonly WorkloadVerdict[]): void {
  const file = new JsonFile<Stored>(files, READINESS_FILE);
  if (!file.tryWrite(null) || verdicts.length === 0) return;
  file.tryWrite({ v: 1, unready: unreadyOf(verdicts), verdicts });
}
