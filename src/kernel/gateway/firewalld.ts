/**
 * firewalld rejects what leaves by the gateway, and lets no other program change its rules. So it is asked to put the
 * gateway's link into its zone `trusted`. It forgets that when it is reloaded.
 */
import type { Clock } from "../../base/mod.ts";
import { type Connection, dumpRulesWith, hasNftTable } from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";

/** The table of firewalld. It exists while firewalld runs. */
export const FIREWALLD = { family: "inet", name: "firewalld" } as const;

/** What firewalld can be asked for. */
export type FirewalldChange = "trust" | "forget";

/** The command for a change, without the program's name. */
function argumentsOf(change: FirewalldChange, link: string): readonly string[] {
  return ["--zone=trusted", `--${change === "trust" ? "add" : "remove"}-interface=${link}`];
}

/** The same as a person would type it. */
export function formatFirewalldChange(change: FirewalldChange, link: string): string {
  return `firewall-cmd ${argumentsOf(change, link).join(" ")}`;
}

/** The chain for forwarded packets that come from the zone `trusted`. */
const TRUSTED = "filter_FWD_trusted";

/** How long firewalld is left alone after it has refused. */
const PAUSE_MS = 60_000;

/** The firewalld of a host, as far as it concerns one link of the agent. */
export class Firewalld {
  readonly #host: Pick<Host, "runFirewallCmd">;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #onDone: () => void;
  readonly #link: string;
  #isBusy = false;
  #refusedAtMs = -Infinity;

  /** `onDone` is called when firewalld has done what it was asked for. */
  constructor(
    host: Pick<Host, "runFirewallCmd">,
    clock: Pick<Clock, "monotonicMs">,
    link: string,
    onDone: () => void,
  ) {
    this.#link = link;
    this.#host = host;
    this.#clock = clock;
    this.#onDone = onDone;
  }

  /** Whether it is being asked. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Finds what to ask for. An administrator may have put the link into a different zone, where it stays. */
  look(connection: Connection, aim: "open" | "close"): FirewalldChange | null {
    if (this.#isBusy || this.#clock.monotonicMs() - this.#refusedAtMs < PAUSE_MS) return null;
    if (!hasNftTable(connection, FIREWALLD)) return null;
    const has = (...names: readonly string[]) =>
      connection.dump(dumpRulesWith(FIREWALLD, names)).length > 0;
    if (aim === "open") return has(this.#link) ? null : "trust";
    return has(this.#link, TRUSTED) ? "forget" : null;
  }

  /** Begins to ask. The answer may take seconds, so nothing waits for it. */
  start(change: FirewalldChange): void {
    this.#isBusy = true;
    void this.#host.runFirewallCmd(...argumentsOf(change, this.#link)).then((isDone) => {
      this.#isBusy = false;
      if (isDone) this.#onDone();
      else this.#refusedAtMs = this.#clock.monotonicMs();
    });
  }
}
