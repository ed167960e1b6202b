/** The two places where an agent's log can be. */
import type { LogFiles } from "../../lib/sys/mod.ts";
import { LOG_LIMITS } from "../../protocol/mod.ts";
import { isThere, logsTo } from "../files/mod.ts";
import { UNIT } from "../service/mod.ts";

/** Maximum amount of text that is held in memory. */
const WINDOW = 2 * LOG_LIMITS.bytes;
/** How long journalctl may take. The leader waits a little longer. */
const JOURNAL_TIMEOUT_MS = 6_000;

/** The end of a log. */
export interface LogText {
  readonly text: string;
  /** Whether earlier text was dropped, perhaps in the middle of a line. */
  readonly isCut: boolean;
}

/** Reads from wherever this process's stderr leads. During a trial, that is through its parent. */
export async function readOwnLog(files: LogFiles, lines: number): Promise<LogText> {
  if ([Deno.pid, Deno.ppid].some((pid) => logsTo(pid, files.log))) {
    return await readLogFiles(files);
  }
  // See systemd.exec(5).
  if (Deno.env.has("JOURNAL_STREAM")) return await readJournal(lines);
  throw new Error(`the agent logs to neither the journal nor ${files.log}`);
}

/** Includes the rotated file, because the current one may have only just begun. */
export async function readLogFiles({ log, oldLog }: LogFiles): Promise<LogText> {
  let end: LogText = { text: "", isCut: false };
  for (const path of [oldLog, log].filter(isThere)) {
    const skippedBytes = Math.max((await Deno.stat(path)).size - WINDOW, 0);
    const file = await Deno.open(path);
    await file.seek(skippedBytes, Deno.SeekMode.Start);
    end = await append(skippedBytes > 0 ? { text: "", isCut: true } : end, file.readable);
  }
  return end;
}

async function readJournal(lines: number): Promise<LogText> {
  const signal = AbortSignal.timeout(JOURNAL_TIMEOUT_MS);
  const child = new Deno.Command("journalctl", {
    args: [`--unit=${UNIT}`, `--lines=${lines}`, "--output=cat", "--all", "--quiet", "--no-pager"],
    env: { PATH: "/usr/bin:/bin" },
    stdin: "null",
    stdout: "piped",
    stderr: "null",
    signal,
  }).spawn();
  const end = await append({ text: "", isCut: false }, child.stdout);
  const { success, code } = await child.status;
  if (!success) {
    throw new Error(`journalctl ${signal.aborted ? "timed out" : `exited with status ${code}`}`);
  }
  if (end.text === "") throw new Error(`the journal has no entries for ${UNIT}`);
  return end;
}

async function append(
  { text, isCut }: LogText,
  more: ReadableStream<Uint8Array>,
): Promise<LogText> {
  const decoder = new TextDecoder();
  for await (const part of more) {
    text += decoder.decode(part, { stream: true });
    isCut ||= text.length > WINDOW;
    text = text.slice(-WINDOW);
  }
  return { text, isCut };
}
