/** Errors that say what the host lacks. They are no defects, and the same work succeeds when the cause is gone. */
import { messageOf } from "./assert.ts";
import type { Cancel, Clock } from "./ports.ts";
import { untilBeatMs } from "./timing/beat.ts";

/** The words of libc, the runtime and SQLite, with what helps. Only the words are common to all three. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/no space left|quota exceeded|disk is full/i, "Make room on that disk"],
  [/read-only file system|readonly database/i, "Make that file system writable"],
  [/too many open files in system|file table overflow/i, "Raise the host's sysctl fs.file-max"],
  [
    /too many open files/i,
    "Raise the agent's limit (LimitNOFILE, ulimit -n), or send fewer concurrent requests",
  ],
];

/** How long a server that could not accept a connection waits before it listens again. */
const LISTEN_AGAIN_MS = 50;
/** How often a server of `node:net` is made to look for connections. It takes 3 µs. */
const ACCEPT_AGAIN_MS = 2_000;

/** The message of an error with what helps, if a disk takes no writes or no file can be opened; otherwise null. */
export function shortageOf(error: unknown): string | null {
  const message = messageOf(error);
  const [, advice] = ADVICE.find(([words]) => words.test(message)) ?? [];
  if (advice === undefined) return null;
  return message.includes(advice) ? message : `${message}. ${advice}`;
}

/** A server that listens until it is shut down. */
export interface LastingServer {
  /** Resolves when open requests have ended. */
  shutdown(): Promise<void>;
}

/**
 * Starts a server, and starts it again whenever it fails. `Deno.serve` gives up at the first connection that it cannot
 * accept, and that would end the process.
 *
 * @throws what the first call of `serve` throws
 */
export function keepServing(
  clock: Pick<Clock, "schedule">,
  serve: () => LastingServer & { readonly finished: Promise<void> },
): LastingServer {
  let server: LastingServer | null = null;
  let cancel: Cancel | null = () => {};
  const start = () => {
    const started = serve();
    server = started;
    started.finished.catch(startLater);
  };
  const startLater = () => {
    server = null;
    cancel &&= clock.schedule(LISTEN_AGAIN_MS, () => {
      try {
        start();
      } catch {
        startLater();
      }
    });
  };
  start();
  return {
    async shutdown() {
      cancel?.();
      cancel = null;
      await server?.shutdown();
    },
  };
}

/**
 * Keeps a listening server of `node:net` from going deaf, until it is cancelled. After one failed accept(2), Deno 2.9
 * accepts no further connection, and reports nothing. A second `listen` of the server's handle wakes it, and keeps the
 * socket and its queue. No public function does that.
 */
export function keepAccepting(
  clock: Pick<Clock, "schedule" | "monotonicMs">,
  server: object,
  backlog: number,
): Cancel {
  const wake = () => {
    Reflect.get(server, "_handle")?.listen(backlog);
    cancel = clock.schedule(untilBeatMs(clock, ACCEPT_AGAIN_MS), wake);
  };
  let cancel = clock.schedule(untilBeatMs(clock, ACCEPT_AGAIN_MS), wake);
  return () => cancel();
}
