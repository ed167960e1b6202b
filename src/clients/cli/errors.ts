import { isObject } from "../../base/mod.ts";
import type { ProblemDocument } from "../../protocol/http/mod.ts";
import { EXIT_CODES, type ExitCode } from "./exit.ts";

/** An error that ends the command with one line on stderr and an exit code. */
export class CommandError extends Error {
  /** `CommandError`. */
  override name = "CommandError";
  readonly exitCode: ExitCode;

  constructor(exitCode: ExitCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.exitCode = exitCode;
  }
}

/** The agent, or the leader to which it forwards, has refused the request. */
export class RefusedError extends CommandError {
  override name = "RefusedError";
  readonly problem: Pick<ProblemDocument, "code" | "detail" | "field"> & {
    /** The route is closed to the caller, because it is limited to some networks. */
    readonly isLimited?: true;
  };

  constructor(problem: RefusedError["problem"]) {
    super(exitCodeOf(problem.code), lineOf(problem));
    this.problem = problem;
  }
}

/** No agent answers on the socket. */
export class NotRunningError extends CommandError {
  override name = "NotRunningError";
  readonly socket: string;

  constructor(path: string) {
    super(
      EXIT_CODES.notRunning,
      `The agent is not running (${path}). Check \`systemctl status agent\`, or start it with ` +
        "`agent run` on a host without systemd. Use `agent init` or `agent join` only if " +
        "this host was never in a cluster. On an operator's machine, use `agent login`",
    );
    this.socket = path;
  }
}

/** Whether the error is one that a correct program does not throw. */
export function isDefect(error: unknown): boolean {
  return error instanceof TypeError || error instanceof RangeError ||
    error instanceof ReferenceError || (error instanceof Error && error.name === "InvariantError");
}

/** Problems that may be gone when the same request is retried. */
const TRY_AGAIN: ReadonlySet<string> = new Set<ProblemDocument["code"]>([
  "unavailable",
  "not-leader",
  "no-cluster",
  "locked",
  "busy",
  "too-many-requests",
]);

function exitCodeOf(code: string): ExitCode {
  return TRY_AGAIN.has(code) ? EXIT_CODES.unavailable : EXIT_CODES.failed;
}

function lineOf({ code, detail, field }: RefusedError["problem"]): string {
  const what = field === undefined || field === "" ? code : `${code}, ${field.replace(/^\//, "")}`;
  return `${detail} (${what})`;
}

/**
 * Reads a problem document.
 *
 * @param text body of the answer
 */
export function refusalOf(status: number, text: string): RefusedError {
  const problem = parseObject(text);
  const { code, detail, details, field } = problem;
  if (typeof code !== "string" || typeof detail !== "string") {
    return new RefusedError({
      code: "internal",
      detail: `The agent returned status ${status} without an explanation`,
    });
  }
  return new RefusedError({
    // A newer agent may send codes that are unknown here; they work too.
    code: code as ProblemDocument["code"],
    detail,
    ...(typeof field === "string" ? { field } : {}),
    ...(isObject(details) && details.isLimited === true && { isLimited: true }),
  });
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? { ...value } : {};
  } catch {
    return {};
  }
}

/** Explains the kernel's error for a failed connection to the socket. */
export function connectError(path: string, error: unknown): Error {
  const name = errnoNameOf(error);
  if (name === "ENOENT" || name === "ECONNREFUSED" || name === "ENOTDIR") {
    return new NotRunningError(path);
  }
  if (name === "EACCES" || name === "EPERM") {
    return new CommandError(
      EXIT_CODES.failed,
      `Only root may use the agent (${path}). Run this as root, for example with sudo`,
      { cause: error },
    );
  }
  return error instanceof Error ? error : new Error(String(error));
}

/** The kernel's name of an error, from `sys` or from the runtime. */
export function errnoNameOf(error: unknown): string | null {
  if (!(error instanceof Error)) return null;
  // `sys` has it in `errnoName`, the runtime in `code`.
  for (const key of ["errnoName", "code"] as const) {
    const name: unknown = Reflect.get(error, key);
    if (typeof name === "string") return name;
  }
  return null;
}
