/** Every exit code of the program, except those of the command that `exec` becomes. */
export const EXIT_CODES = {
  /** Done. */
  ok: 0,
  /** Refused, or failed: one line on stderr says why. */
  failed: 1,
  /** The arguments are wrong. */
  usage: 2,
  /** No agent runs here. */
  notRunning: 3,
  /** No manager can be reached, none leads, or too much is asked at once: try again. */
  unavailable: 4,
  /** Shown, but this host is not as the cluster wants it (`status`, `doctor`, `plan`). */
  notAsWanted: 5,
  /** `exec`: the command exists, but cannot be run. */
  cannotRun: 126,
  /** `exec`: there is no such command. */
  noCommand: 127,
} as const;

/** Result of {@linkcode main}; `run` may return other codes. */
export type ExitCode = typeof EXIT_CODES[keyof typeof EXIT_CODES];

/** Explanations of the exit codes in `agent --help`. */
export const EXIT_CODE_TEXTS: Readonly<Record<ExitCode, string>> = {
  0: "success",
  1: "the request failed or was refused; one line on stderr gives the reason",
  2: "invalid arguments",
  3: "the agent is not running on this host",
  4: "no manager is reachable, there is no leader, or there are too many requests; try again",
  5: "the host is not in its desired state (status, doctor, plan), a probe failed (trace), or the file differs from the cluster (apply --check)",
  126: "the command given to exec cannot be executed",
  127: "the command given to exec was not found (if it runs, exec returns its exit status)",
};

/** Ends the process. No other code may do that. */
export function endProcess(code: number): never {
  Deno.exit(code);
}
