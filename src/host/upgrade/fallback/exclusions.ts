import { messageOf } from "../../../base/mod.ts";
import { FALLBACK_VETO_FILE, isThere, removeIfThere } from "../../files/mod.ts";
import type { FallbackHost } from "./keep.ts";
import { RestorePoint, type RestoreRecord } from "./restore_point.ts";

type IsUnsafe = (previous: RestoreRecord["previous"]) => boolean;

/**
 * Deletes kept programs that must not run again. If the disk refuses, a veto in the run directory stops the guard, because
 * the disk may recover after the agent has crashed.
 */
export class Exclusions {
  /** Why an unsafe program may still be on the disk, or null. */
  failure: string | null = null;
  readonly #host: FallbackHost;
  readonly #veto: string;
  readonly #rules = new Map<string, IsUnsafe>();

  constructor(host: FallbackHost) {
    this.#host = host;
    this.#veto = `${host.runDir}/${FALLBACK_VETO_FILE}`;
  }

  /** Adds a rule for {@linkcode enforce}. @param cause completes "The previous version …" */
  add(cause: string, isUnsafe: IsUnsafe): void {
    this.#rules.set(cause, isUnsafe);
  }

  /** Applies all rules to all restore points. @throws unless the unsafe programs are gone */
  enforce(): void {
    try {
      for (const point of RestorePoint.sweep(this.#host.stateDir)) this.#discardIfUnsafe(point);
      removeIfThere(this.#veto);
      this.failure = null;
    } catch (cause) {
      this.failure = messageOf(cause);
      Deno.mkdirSync(this.#host.runDir, { recursive: true, mode: 0o700 });
      Deno.writeTextFileSync(this.#veto, "");
      throw new Error(`Cannot delete the previous program: ${this.failure}`, { cause });
    }
  }

  #discardIfUnsafe(point: RestorePoint): void {
    const { previous } = point.record;
    const [cause] = [...this.#rules].find(([, isUnsafe]) => isUnsafe(previous)) ?? [];
    // A veto may come from an earlier process, whose rules are unknown.
    if (point.obstacle !== null || (cause === undefined && !isThere(this.#veto))) return;
    const reason = `The previous version, ${previous.version}, ${cause ?? "may be unsafe to run"}`;
    point.discard(reason);
    this.#host.logger.warn("This host can no longer fall back", { reason });
  }
}
