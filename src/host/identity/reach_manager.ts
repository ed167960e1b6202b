import { type Clock, pause, plainDuration, socketAddress } from "../../base/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import { fetchRoots, JoinError } from "../../protocol/trust/mod.ts";

/** How long to wait between two attempts. */
const PAUSE_MS = 1_000;

/**
 * A host name, with or without a port. Its last label begins with a letter, so a mistyped address is none. A token
 * is too long for a label, so one in the wrong place never goes to a name server.
 */
const NAME = /^((?:[\w-]{1,63}\.)*[a-z][\w-]{0,62}\.?)(?::([1-9][0-9]{0,4}))?$/i;

/** How long a host waits for a manager. */
export interface Patience {
  /** No attempt begins later than this after the first. */
  readonly waitMs: number;
  /** Time. */
  readonly clock: Clock;
  /** Gets each step and each reason to wait once. */
  readonly onStep: (step: string) => void;
}

/** Repeats `attempt` while no manager answers, or none leads. @throws the error of the last attempt */
export async function untilAnswered<Result>(
  { waitMs, clock, onStep }: Patience,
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
      const leftMs = endMs - clock.monotonicMs();
      if (!(error instanceof JoinError) || error.code !== "no-answer" || leftMs <= 0) throw error;
      sayOnce(`Waiting up to ${plainDuration(waitMs)}: ${error.message}`);
      await pause(clock, Math.min(PAUSE_MS, leftMs));
    }
  }
}

/**
 * Replaces a manager's host name by the first of its addresses at which a manager answers. Any other text stays as
 * it is. The name proves nothing and is not kept: the token's pin identifies the cluster.
 *
 * @throws {JoinError} `no-answer`
 */
export async function resolveManager(
  given: string,
  clock: Clock,
  lookUp: (name: string) => Promise<readonly string[]> = addressesOf,
): Promise<string> {
  const [, name, port = DEFAULT_SETTINGS.controlPort] = NAME.exec(given) ?? [];
  if (name === undefined || Number(port) > 65_535) return given;
  let failure = new JoinError("no-answer", `This host finds no address for the name ${name}`);
  for (const host of await lookUp(name)) {
    const { address } = socketAddress(host, Number(port));
    try {
      await fetchRoots({ address, clock });
      return address;
    } catch (cause) {
      if (!(cause instanceof JoinError)) throw cause;
      failure = new JoinError("no-answer", `${name}: ${cause.message}`, { cause });
    }
  }
  throw failure;
}

/** Asks the C library, so /etc/hosts counts. */
async function addressesOf(name: string): Promise<readonly string[]> {
  const { lookup } = await import("node:dns/promises");
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
