import type { IpFamily } from "../../base/mod.ts";
import { type Installation, Journal } from "../../lib/esp/mod.ts";
import { recordOperation } from "./apply.ts";
import type { GuardState } from "./guard/plan_guard.ts";
import { formatIpsecOperation, type IpsecOperation } from "./operation.ts";
import type { IpsecPicture } from "./picture.ts";
import type { KeyState } from "./plan_peer.ts";
import type { BlockDeletion } from "./plan_slot.ts";
import type { Group, Groups, RoundState } from "./round.ts";
import type { DesiredSlots } from "./slots/desired_slots.ts";
import type { Self } from "./slots/slot_peer.ts";

/** Runs the groups of a round on a copy of the state, as if the kernel had acknowledged them. */
export class DryRun implements RoundState {
  readonly slots: DesiredSlots;
  readonly picture: IpsecPicture;
  readonly #real: RoundState;
  readonly #journals = new Map<Journal, JournalCopy>();
  #guard: GuardState;
  #obeysLoopback = false;

  constructor(real: RoundState) {
    this.#real = real;
    this.slots = real.slots;
    this.picture = real.picture.copy();
    this.#guard = real.guard;
  }

  /**
   * Returns a function that runs the groups up to the devices' turn, and the rest when it is called again. It
   * returns one line for each operation.
   */
  linesOf(groups: Groups): () => readonly string[] {
    return () => {
      const lines: string[] = [];
      for (;;) {
        const { value: group } = groups.next();
        if (group === undefined || group === "devices") return lines;
        if (group === "offload") continue;
        for (const operation of group) {
          this.#record(operation);
          lines.push(formatIpsecOperation(operation));
        }
      }
    };
  }

  get portsInUse(): ReadonlySet<number> {
    return this.#real.portsInUse;
  }

  get hasOffload(): boolean {
    return this.#real.hasOffload;
  }

  get guard(): GuardState {
    return this.#guard;
  }

  keys(self: Self): KeyState {
    const keys = this.#real.keys(self);
    return { ...keys, journal: this.#copyOf(keys.journal) };
  }

  obeyLoopback(family: IpFamily): Group {
    return this.#obeysLoopback ? [] : this.#real.obeyLoopback(family);
  }

  restoreLoopback(blocks: readonly BlockDeletion[]): Group {
    return this.#real.restoreLoopback(blocks);
  }

  isDrained(slot: number): boolean {
    return this.#real.isDrained(slot);
  }

  #record(operation: IpsecOperation): void {
    recordOperation(this.picture, operation);
    switch (operation.kind) {
      case "add-sa":
      case "fill-sa": {
        const { installation } = operation.sa;
        if (installation !== null) {
          for (const copy of this.#journals.values()) copy.add(installation);
        }
        break;
      }
      case "set-guard": {
        const ports = new Set(operation.ports);
        this.#guard = ports.size === 0 ? { table: "missing" } : { table: "right", ports };
        break;
      }
      case "set-host-setting":
        this.#obeysLoopback = true;
        break;
      default:
    }
  }

  #copyOf(journal: Journal): JournalCopy {
    const copy = this.#journals.get(journal) ?? new JournalCopy(journal);
    this.#journals.set(journal, copy);
    return copy;
  }
}

/** A journal to which records can be added without changing the original. */
class JournalCopy extends Journal {
  readonly #original: Journal;

  constructor(original: Journal) {
    super();
    this.#original = original;
  }

  override has(installation: Installation): boolean {
    return super.has(installation) || this.#original.has(installation);
  }

  override latest(place: Pick<Installation, "destination" | "spi">): Installation | null {
    return super.latest(place) ?? this.#original.latest(place);
  }
}
