import { type Clock, messageOf, pause, plainDuration } from "../../base/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";

/** How long to wait between two attempts. */
const PAUSE_MS = 1_000;
/** The same for hosts that wait for an approval, of which there may be thousands. */
const ENDLESS_PAUSE_MS = 5_000;

/** How long a host waits for a manager. */
export interface Patience {
  /** No attempt begins later than this after the first. */
  readonly waitMs: number;
  /** Whether the host waits for an approval. That may take days, so `waitMs` then does not count. */
  readonly isEndless?: () => boolean;
  /** Whether an error on this host may end by itself, such as a missing address during a boot. */
  readonly isTemporary?: (error: unknown) => boolean;
  /** Time. */
  readonly clock: Clock;
  /** Gets each step and each reason to wait once. */
  readonly onStep: (step: string) => void;
}

/** Repeats `attempt` while no manager answers, none leads, or its error is temporary. @throws the error of the last attempt */
export async function untilAnswered<Result>(
  { waitMs, isEndless, isTemporary, clock, onStep }: Patience,
  attempt: (onStep: Patience["onStep"]) => Promise<Result>,
): Promise<Result> {
  const endMs = clock.monotonicMs() + waitMs;
  const said = new Set<string>();
  const sayOnce = (step: string) => {
    if (!said.has(step)) onStep(step);
    said.add(step);
  };
  for (;;) {
    try {
      return await attempt(sayOnce);
    } catch (error) {
      const leftMs = isEndless?.() ? Infinity : endMs - clock.monotonicMs();
      const isUnanswered = error instanceof JoinError && error.code === "no-answer";
      if (!(isUnanswered || isTemporary?.(error)) || leftMs <= 0) throw error;
      const limit = leftMs === Infinity ? "" : ` up to ${plainDuration(waitMs)}`;
      sayOnce(`Waiting${limit}: ${messageOf(error)}`);
      await pause(clock, leftMs === Infinity ? ENDLESS_PAUSE_MS : Math.min(PAUSE_MS, leftMs));
    }
  }
}
