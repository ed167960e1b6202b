/**
 * firewalld rejects what leaves by the gateway, and lets no other program change its rules. So it is asked to put each
 * link of the agent into its zone `trusted`. It forgets that when it is reloaded.
 */
import type { Clock } from "../../base/mod.ts";
import { type Connection, dumpRulesWith, hasNftTable } from "../../lib/netlink/mod.ts";
import { HOST, type Host, type Step } from "../access/mod.ts";

/** The table of firewalld. It exists while firewalld runs. */
export const FIREWALLD = { family: "inet", name: "firewalld" } as const;

/** A rule leads the packets from an interface in the zone `trusted` to one of these chains. firewalld 2.5 uses the second. */
const TRUSTED = ["filter_IN_trusted", "filter_IN_trusted_to_HOST"];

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
  plan(connection: Connection, aim: "open" | "close"): readonly Step[] {
    if (this.#isBusy || this.#clock.monotonicMs() - this.#refusedAtMs < PAUSE_MS) return [];
    if (!hasNftTable(connection, FIREWALLD)) return [];
    const has = (...names: readonly string[]) =>
      connection.dump(dumpRulesWith(FIREWALLD, names)).length > 0;
    if (aim === "open" ? has(this.#link) : !TRUSTED.some((chain) => has(this.#link, chain))) {
      return [];
    }
    const args = [
      "--zone=trusted",
      `--${aim === "open" ? "add" : "remove"}-interface=${this.#link}`,
    ];
    return [{
      where: HOST,
      lines: [`firewall-cmd ${args.join(" ")}`],
      run: () => this.#start(args),
    }];
  }

  /** Begins to ask. The answer may take seconds, so nothing waits for it. */
  #start(args: readonly string[]): void {
    this.#isBusy = true;
    void this.#host.runFirewallCmd(...args).then((isDone) => {
      this.#isBusy = false;
      if (isDone) this.#onDone();
      else this.#refusedAtMs = this.#clock.monotonicMs();
    });
  }
}
