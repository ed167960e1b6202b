/** The steps of all plans for links, addresses, routes and settings. To make a step is pure; {@linkcode applySteps} runs it. */
import { messageOf, type Slicer } from "../../base/mod.ts";
import { type Connection, type Request, throwIfRefused } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "./host.ts";

/** What steps and messages call the host's own namespace. */
export const HOST = "host";

/** Name of a setting below `/proc/sys`, and its value. */
export type Setting = readonly [name: string, value: string];

/** A namespace with an rtnetlink connection in it. */
export interface OpenNamespace {
  readonly namespace: Namespace;
  readonly connection: Connection;
}

/** What steps work with. A planner may ask for more. */
export interface StepContext {
  readonly host: Pick<Host, "readSysctls" | "writeSysctl">;
  readonly slicer: Slicer;
  /** The namespace that steps call so. */
  open(where: string): OpenNamespace;
}

/** One change that is due. */
export interface Step<Context = StepContext> {
  /** Its namespace, as a person calls it. */
  readonly where: string;
  /** For a person, one line for each operation. */
  readonly lines: readonly string[];
  /** True if it never waits. All other steps give the thread back. */
  readonly isOnThread?: true;
  readonly run: (context: Context) => void | Promise<void>;
  /** A better reason for a failure than the kernel's; null: there is none. */
  readonly explain?: (error: unknown, context: Context) => string | null;
}

/** One request. The kernel does it faster than a different thread could take it over. */
export function request(where: string, request: Request): Step {
  const run = ({ open }: StepContext): void => open(where).connection.request(request);
  return { where, lines: [request.describe()], isOnThread: true, run };
}

/** Requests that may take long: they are many, or may make the kernel load a module. Each is tried. */
export function batch(where: string, requests: readonly Request[]): Step {
  return {
    where,
    lines: requests.map((one) => one.describe()),
    run: async ({ open }) => throwIfRefused(await open(where).connection.batchOffThread(requests)),
  };
}

/** Deletes something. It may be gone by then. */
export function deletion(where: string, request: Request): Step {
  const run = async ({ open }: StepContext): Promise<void> => {
    const [error] = await open(where).connection.batchOffThread([request]);
    if (error && !["ENODEV", "ESRCH", "ENOENT"].includes(error.code)) throw error;
  };
  return { where, lines: [request.describe()], run };
}

/** Writes settings, with nothing in between. It skips those that the kernel lacks, as it may those of IPv6. */
export function sysctl(where: string, ...settings: readonly Setting[]): Step {
  const run = ({ host, open }: StepContext): void => {
    const { namespace } = open(where);
    for (const [name, value] of settings) {
      if (host.readSysctls(namespace, [name]).size > 0) host.writeSysctl(namespace, name, value);
    }
  };
  return { where, lines: settings.map(([name, value]) => `sysctl ${name}=${value}`), run };
}

/** Something that is not ours is in the way. The steps after it are not done. */
export function refusal(where: string, reason: string): Step {
  const run = (): Promise<void> => Promise.reject(new Error(reason));
  return { where, lines: [`refused: ${reason}`], run, explain: () => reason };
}

/** The lines of a step, each with its namespace. */
export function formatStep({ where, lines }: Step<never>): readonly string[] {
  return lines.map((line) => `${where}: ${line}`);
}

/**
 * Does the steps in their order.
 *
 * @returns why a step failed, and none after it was done; null: all were done
 */
export async function applySteps<Context extends StepContext>(
  steps: readonly Step<Context>[],
  context: Context,
  onDone: (step: Step<Context>) => void,
): Promise<string | null> {
  for (const step of steps) {
    try {
      if (step.isOnThread) step.run(context);
      else await context.slicer.offThread(async () => await step.run(context));
    } catch (error) {
      return step.explain?.(error, context) ?? `${formatStep(step)[0]} failed: ${messageOf(error)}`;
    }
    onDone(step);
    await context.slicer.pause();
  }
  return null;
}
