/**
 * Runs one of the runner's commands and collects its output.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { getPriority } from "node:os";
import { Child, type ChildOptions } from "./child.ts";

export interface Captured {
  readonly status: number;
  /** Standard output and standard error, interleaved. */
  readonly output: string;
  readonly seconds: number;
}

export interface Limits {
  readonly signal: AbortSignal;
  readonly timeoutSeconds: number;
  /** Until this is aborted, the command has the lowest priority and its timeout does not start. */
  readonly backgroundUntil?: AbortSignal | undefined;
}

/** The nice value of a command in the background. */
const LOWEST_PRIORITY = 19;
/** How long a command may take to exit after SIGTERM. */
export const GRACE_MS = 3000;

/** Runs a command until it exits, times out, or is aborted. */
export async function capture(
  command: readonly string[],
  options: Omit<ChildOptions, "stdio">,
  { signal, timeoutSeconds, backgroundUntil }: Limits,
): Promise<Captured> {
  if (signal.aborted) return { status: 143, output: "", seconds: 0 };
  const began = performance.now();
  const child = new Child(command, {
    ...options,
    env: { ...options.env ?? Deno.env.toObject(), NO_COLOR: "1" },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const parts: Uint8Array[] = [];
  for (const stream of [child.process.stdout, child.process.stderr]) {
    stream?.on("data", (part: Uint8Array) => parts.push(part));
  }
  const end = (): void => void child.end({ graceMs: GRACE_MS });
  let timer: ReturnType<typeof setTimeout> | undefined;
  const startTimer = (): void => {
    timer = setTimeout(() => {
      parts.push(Buffer.from(`\ntimed out after ${timeoutSeconds} s\n`));
      end();
    }, timeoutSeconds * 1000);
  };
  const promote = (): void => {
    child.renice(getPriority());
    startTimer();
  };
  if (backgroundUntil?.aborted === false) child.renice(LOWEST_PRIORITY);
  else startTimer();
  backgroundUntil?.addEventListener("abort", promote);
  signal.addEventListener("abort", end);
  const status = await child.status;
  signal.removeEventListener("abort", end);
  backgroundUntil?.removeEventListener("abort", promote);
  clearTimeout(timer);
  const seconds = (performance.now() - began) / 1000;
  return { status, output: Buffer.concat(parts).toString(), seconds };
}
