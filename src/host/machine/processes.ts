import type { ProcessName } from "../../kernel/mod.ts";

/** Numbers of all processes that this one can see. */
export function allPids(): number[] {
  return [...Deno.readDirSync("/proc")].map(({ name }) => Number(name)).filter(Number.isInteger);
}

/** Processes that have one of these files open, named as `/proc/<pid>/fd` shows them. */
export function processesWith(files: readonly string[]): readonly ProcessName[] {
  const found: ProcessName[] = [];
  for (const pid of allPids()) {
    try {
      const holds = [...Deno.readDirSync(`/proc/${pid}/fd`)].some(({ name: fd }) =>
        files.includes(fileOf(pid, fd))
      );
      if (holds) found.push({ pid, command: Deno.readTextFileSync(`/proc/${pid}/comm`).trimEnd() });
    } catch {
      // The process ended during the look: then it holds nothing.
    }
  }
  return found;
}

function fileOf(pid: number, fd: string): string {
  try {
    return Deno.readLinkSync(`/proc/${pid}/fd/${fd}`);
  } catch {
    // The descriptor was just closed.
    return "";
  }
}
