import { type Cancel, type Clock, scheduleTimeout } from "../../base/mod.ts";
import {
  lateAnswerError,
  lateHandshakeError,
  timeoutError,
  TlsDialError,
} from "./dialing/dial_error.ts";
import { proxySilence } from "./dialing/proxy.ts";

/** How far a connection has come: TCP has not been accepted, TLS is under way, or TLS is complete. */
export type DialStage = "connecting" | "handshake" | "established";

/** Options of {@linkcode Deadline}. */
export interface DeadlineOptions {
  readonly clock: Clock;
  /** The dialled address, for the error message. */
  readonly address: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** How far the connection has come by now. */
  readonly stage: () => DialStage;
}

/** Ends an exchange on a timeout or when its caller aborts it, whichever is first. */
export class Deadline {
  /** Why the exchange was ended; `null` before that. */
  error: Error | null = null;
  readonly #signal: AbortSignal | undefined;
  readonly #cancelTimer: Cancel;
  readonly #onAbort: () => void;
  #listeners: ((error: Error) => void)[] = [];

  constructor({ clock, address, timeoutMs, signal, stage }: DeadlineOptions) {
    this.#cancelTimer = scheduleTimeout(
      clock,
      timeoutMs,
      () => this.#end(silenceError(address, timeoutMs, stage())),
    );
    this.#onAbort = () => {
      const reason: unknown = signal?.reason;
      this.#end(reason instanceof Error ? reason : new DOMException("Aborted", "AbortError"));
    };
    this.#signal = signal;
    signal?.addEventListener("abort", this.#onAbort);
    if (signal?.aborted) this.#onAbort();
  }

  /** Calls `listener` when the exchange is ended, or at once if it has been. */
  onEnd(listener: (error: Error) => void): void {
    if (this.error !== null) listener(this.error);
    else this.#listeners.push(listener);
  }

  /** Stops the timeout. The signal can still end the exchange. */
  cancelTimer(): void {
    this.#cancelTimer();
  }

  /** Stops the timeout and ignores the signal. */
  cancel(): void {
    this.#cancelTimer();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#listeners = [];
  }

  #end(error: Error): void {
    if (this.error !== null) return;
    this.error = error;
    const listeners = this.#listeners;
    this.cancel();
    for (const listener of listeners) listener(error);
  }
}

const SILENCE_ERRORS = {
  connecting: timeoutError,
  handshake: lateHandshakeError,
  established: lateAnswerError,
} as const;

/** The error of a dial whose time has run out. */
export function silenceError(address: string, timeoutMs: number, stage: DialStage): TlsDialError {
  const ofProxy = proxySilence(address, timeoutMs);
  if (ofProxy === null) return SILENCE_ERRORS[stage](address, timeoutMs);
  return new TlsDialError("timeout", address, ofProxy, { isLate: stage !== "connecting" });
}
