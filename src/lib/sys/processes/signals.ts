/**
 * Takes signal handling back from Deno.
 *
 * Half a second after it starts, Deno handles SIGUSR1 by opening an unauthenticated debugger on 127.0.0.1:9229
 * (`cli/worker.rs`). No flag turns that off. Its first handler of any signal also captures SIGHUP, SIGINT and SIGTERM, even if
 * the caller ignores them (`ext/signals/lib.rs`). Deno installs each handler only once, so this module triggers that
 * early, and then replaces the handlers.
 *
 * Every command loads this file, so it does not import the rest of `sys`.
 *
 * @module
 */
import { SIG_DFL, SIG_IGN, SIGHUP, SIGINT, SIGTERM, SIGUSR1 } from "../constants.ts";

const { sigaction, signal: setHandler } = Deno.dlopen("libc.so.6", {
  sigaction: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  signal: { parameters: ["i32", "usize"], result: "usize" },
}).symbols;

/** A `struct sigaction`. Its first word is the handler. */
type Action = BigUint64Array<ArrayBuffer>;
/** Size of that struct in glibc, on x86_64 and on aarch64. */
const ACTION_WORDS = 19;
const STOP_SIGNALS = [["SIGTERM", SIGTERM], ["SIGINT", SIGINT]] as const;

/** Deno's actions that {@linkcode claimSignals} has replaced. */
const runtimeActions = new Map<number, Action>();
/** The caller's disposition of SIGUSR1; null until that is replaced. */
let inheritedSigusr1: bigint | null = null;

/** Ignores SIGUSR1, and keeps all other signals as the caller has set them. Call it once, before anything else. */
export function claimSignals(): void {
  const [sigusr1] = swapAction(SIGUSR1, null);
  // The kernel applies no default action to the first process of a container, so that one needs Deno's handlers.
  const captured = Deno.pid === 1 ? [] : [SIGHUP, SIGINT, SIGTERM];
  const inherited = captured.map((signal) => ({ signal, action: swapAction(signal, null) }));
  // This listener hears only a signal that Deno has caught before the next line.
  Deno.addSignalListener("SIGUSR1", () => setTimeout(closeDebugger));
  setHandler(SIGUSR1, SIG_IGN);
  for (const { signal, action } of inherited) {
    runtimeActions.set(signal, swapAction(signal, action));
  }
  inheritedSigusr1 = sigusr1 === SIG_IGN ? SIG_IGN : SIG_DFL;
  // On a slow machine, Deno's handler can be in place before this module is loaded.
  if (sigusr1 !== SIG_IGN && sigusr1 !== SIG_DFL) closeDebugger();
}

/** Ignores SIGHUP from now on, also across an exec. */
export function ignoreHangups(): void {
  setHandler(SIGHUP, SIG_IGN);
}

/**
 * Calls `listener` on SIGTERM and SIGINT. `Deno.addSignalListener` alone has no effect after {@linkcode claimSignals}.
 *
 * @returns a function that removes the listener
 */
export function onStopSignal(listener: () => void): () => void {
  for (const [name, signal] of STOP_SIGNALS) {
    Deno.addSignalListener(name, listener);
    swapAction(signal, runtimeActions.get(signal) ?? null);
  }
  return () => {
    for (const [name] of STOP_SIGNALS) Deno.removeSignalListener(name, listener);
  };
}

/** Calls `exec` with the caller's disposition of SIGUSR1, because an ignored signal stays ignored in the new program. */
export function withInheritedSigusr1<Result>(exec: () => Result): Result {
  if (inheritedSigusr1 === null) return exec();
  setHandler(SIGUSR1, inheritedSigusr1);
  try {
    return exec();
  } finally {
    setHandler(SIGUSR1, SIG_IGN);
  }
}

/** Installs `action` unless it is null, and returns the previous one. */
function swapAction(signal: number, action: Action | null): Action {
  const previous = new BigUint64Array(ACTION_WORDS);
  if (sigaction(signal, action, previous) !== 0) throw new Error(`sigaction(${signal}) failed`);
  return previous;
}

/** Closes the debugger that an earlier SIGUSR1 has opened, if any. */
function closeDebugger(): void {
  globalThis.process.getBuiltinModule("node:inspector").close();
}
