import { type Clock, hostOf, type Id, type Logger, plainDuration } from "../../../base/mod.ts";
import type { MachineChange, Node } from "../../../model/mod.ts";
import { type HostPace, QUICK_PACE } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import { UnavailableError } from "../unavailable_error.ts";

/** How long a machine that should report now may be silent before it is taken to be off. */
const SILENCE_MS = QUICK_PACE.silenceMs;
/** How long it may be silent if the caller has the node's own interface: that is very likely the same machine. */
const MOVED_SILENCE_MS = 5_000;
/** How long requests of an earlier boot may arrive after the first one of the next boot. */
const UNDER_WAY_MS = 5_000;
/** How long the node has to be silent before a known copy of it takes its place. */
const COPY_PATIENCE_MS = 300_000;
/** Maximum number of copies that are remembered of a node. */
const MAX_COPIES = 32;

/** One boot of one machine. */
interface Machine {
  /** While the machine roams, the id of its move follows. */
  bootId: string;
  address: string;
  /** Whether it calls from an address under which the cluster knows the node. */
  isAtHome: boolean;
  /** How it has said that it differs from the node. */
  change: MachineChange | null;
  readonly firstHeardMs: number;
  heardMs: number;
  /** When it was first asked for a report since it was heard; null: it was not. */
  askedMs: number | null;
  isCopy: boolean;
}

interface Machines {
  /** The machine that is the node. */
  current: Machine;
  /** Refused machines by boot id, oldest first. */
  readonly refused: Map<string, Machine>;
}

/** What {@linkcode Copies} needs. */
export interface CopiesOptions {
  readonly state: () => ClusterState;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** The pace of a node. */
  readonly paceOf: (nodeId: Id) => HostPace;
  /** Asks the machine that has the node's stream to report now. */
  readonly askForReport: (nodeId: Id) => void;
  /** A different machine is the node from now on: the earlier one's connections have to end. */
  readonly onReplaced: (nodeId: Id) => void;
}

/**
 * Lets one machine at a time be a node. A machine that was cloned, or whose backup was started beside it, has
 * the same certificate and id. It would report the workloads of the original as gone, and the two would
 * replace each other's keys for ever.
 *
 * After a reboot a host has a new boot id, too; but then the earlier boot is never heard again. So:
 * 1. the machine that is the node remains the node as long as it is heard;
 * 2. a different one replaces it when it is silent, or when only the different one has the node's address;
 * 3. if both have been heard, the refused one is a copy. This is logged once, and `agent node ls` shows it.
 *
 * Behind a NAT no machine is at home, and a copy may call from the same address as the node. Only boot ids and what the
 * machines say of themselves tell them apart. A host that roams counts as a different machine until its move is confirmed:
 * it may be a copy with the node's memory.
 *
 * At a slow pace silence proves little, so the node is asked for a report as soon as a different machine calls.
 *
 * A machine that calls itself `foreign` is never the node, whatever its boot id, and however long the node is off.
 */
export class Copies {
  readonly #options: CopiesOptions;
  readonly #nodes = new Map<Id, Machines>();
  /** The foreign machine that has last called as each node. */
  readonly #foreign = new Map<Id, Pick<Machine, "address" | "heardMs">>();
  readonly #beganMs: number;

  /** Begins with a leadership, and ends with it. */
  constructor(options: CopiesOptions) {
    this.#options = options;
    this.#beganMs = options.clock.monotonicMs();
  }

  /**
   * A node has sent a request from this address and port.
   *
   * @throws {UnavailableError} when it has to wait until it is clear that no other machine is the node
   * @throws {RejectedError} `node-copied`
   */
  heard(
    nodeId: Id,
    bootId: string,
    peer: string,
    change: MachineChange | null,
    moveId: string | null = null,
  ): void {
    const node = this.#options.state().nodes.get(nodeId);
    if (node === undefined) return;
    if (change === "foreign") throw this.#refuseForeign(node, hostOf(peer));
    const silenceMs = change === "moved" ? MOVED_SILENCE_MS : SILENCE_MS;
    const machines = this.#nodes.get(nodeId);
    // It may be a copy with the node's boot id, so it must not even count as heard.
    if (change === "lost" && this.#isHeardElsewhere(nodeId, machines, hostOf(peer))) {
      throw tooSoon(node);
    }
    if (moveId === null && change !== "lost" && machines?.current.bootId.startsWith(`${bootId} `)) {
      machines.current.bootId = bootId;
    }
    const name = moveId === null ? bootId : `${bootId} ${moveId}`;
    const caller = this.#see(node, machines, name, hostOf(peer), change);
    if (machines === undefined) {
      if (!this.#mayBegin(node, caller, silenceMs)) throw tooSoon(node);
      this.#nodes.set(nodeId, { current: caller, refused: new Map() });
    } else if (machines.current !== caller) {
      this.#judge(node, machines, caller, silenceMs);
    }
  }

  /** A message for people that a copy of the node runs, and what to do about it; null: none is heard. */
  faultOf(nodeId: Id): string | null {
    const node = this.#options.state().nodes.get(nodeId);
    const machines = this.#nodes.get(nodeId);
    if (node === undefined) return null;
    const sinceMs = this.#options.clock.monotonicMs() - SILENCE_MS;
    const foreign = this.#foreign.get(nodeId);
    if (foreign !== undefined && foreign.heardMs > sinceMs) {
      return this.#describeForeign(node, foreign);
    }
    if (machines === undefined) return null;
    const copy = [...machines.refused.values()].findLast(({ isCopy, heardMs }) =>
      isCopy && heardMs > sinceMs
    );
    return copy === undefined ? null : describe(node, machines.current, copy);
  }

  /** The node is no longer a member. */
  forget(nodeId: Id): void {
    this.#nodes.delete(nodeId);
    this.#foreign.delete(nodeId);
  }

  #isHeardElsewhere(nodeId: Id, machines: Machines | undefined, address: string): boolean {
    const current = machines?.current;
    const isSame = current?.address === address && (current.isAtHome || current.change === "lost");
    return !isSame && !this.#isOff(nodeId, current, MOVED_SILENCE_MS);
  }

  /**
   * Whether the node's machine has been silent for `silenceMs` since it was asked for a report, or for as long beyond its
   * pace. If not, it is asked now.
   *
   * @param current undefined: this leader has not heard it
   */
  #isOff(nodeId: Id, current: Machine | undefined, silenceMs: number): boolean {
    const { clock, paceOf, askForReport } = this.#options;
    const nowMs = clock.monotonicMs();
    const dueMs = (current?.heardMs ?? this.#beganMs) + paceOf(nodeId).reportMs -
      QUICK_PACE.reportMs;
    if (nowMs - Math.min(dueMs, current?.askedMs ?? Infinity) >= silenceMs) return true;
    if (current === undefined) return false;
    current.askedMs ??= nowMs;
    askForReport(nodeId);
    return false;
  }

  #refuseForeign(node: Node, address: string): RejectedError {
    const { clock, logger } = this.#options;
    const foreign = { address, heardMs: clock.monotonicMs() };
    const message = this.#describeForeign(node, foreign);
    if (this.faultOf(node.id) === null) logger.error(message, { node: node.id });
    this.#foreign.set(node.id, foreign);
    return new RejectedError({ code: "node-copied", message });
  }

  #describeForeign(node: Node, foreign: Pick<Machine, "address" | "heardMs">): string {
    const current = this.#nodes.get(node.id)?.current;
    if (
      current !== undefined &&
      foreign.heardMs - current.heardMs < this.#options.paceOf(node.id).silenceMs
    ) {
      return describe(node, current, foreign);
    }
    const { hostname } = node.facts;
    // The caller's address may be that of its router.
    const own = this.#options.state().siteMembers.size > 1 ? "ADDRESS" : foreign.address;
    return `Another machine, at ${foreign.address}, is using the identity of ${hostname} and is ` +
      "refused. If it is a clone, run `agent leave --force` on it, then `agent join`. " +
      `If it permanently replaces ${hostname}, run \`agent advertise ${own}\` on it`;
  }

  /** Notes that this machine was heard now. */
  #see(
    node: Node,
    machines: Machines | undefined,
    bootId: string,
    address: string,
    change: MachineChange | null,
  ): Machine {
    const nowMs = this.#options.clock.monotonicMs();
    const { controlAddress, vtepAddress } = node.facts;
    const isAtHome = [hostOf(controlAddress), vtepAddress].includes(address);
    const known = machines?.current.bootId === bootId
      ? machines.current
      : machines?.refused.get(bootId);
    const news = { address, isAtHome, change, heardMs: nowMs, askedMs: null };
    if (known !== undefined) return Object.assign(known, news);
    return { bootId, firstHeardMs: nowMs, isCopy: false, ...news };
  }

  /** A new leader has not heard any node yet. It knows the node's boot id and addresses from the state. */
  #mayBegin({ id, bootKey }: Node, { bootId, isAtHome }: Machine, silenceMs: number): boolean {
    return bootKey === null || bootKey.bootId === bootId || isAtHome ||
      this.#isOff(id, undefined, silenceMs);
  }

  /** @throws when the caller is refused */
  #judge(node: Node, machines: Machines, caller: Machine, silenceMs: number): void {
    const { logger, isConnected, onReplaced } = this.#options;
    const { current, refused } = machines;
    const silentMs = caller.heardMs - current.heardMs;
    // After a reboot a host has its address again, so there is no need to wait.
    const isReboot = caller.change === null && caller.isAtHome === current.isAtHome &&
      !isConnected(node.id);
    const isSilent = caller.isCopy
      ? silentMs >= COPY_PATIENCE_MS
      : isReboot || this.#isOff(node.id, current, silenceMs);
    if (isSilent || (caller.isAtHome && !current.isAtHome)) {
      refused.delete(caller.bootId);
      machines.current = Object.assign(caller, { isCopy: false });
      return onReplaced(node.id);
    }
    refused.set(caller.bootId, caller);
    const [oldest] = refused.keys();
    if (refused.size > MAX_COPIES && oldest !== undefined) refused.delete(oldest);
    if (!caller.isCopy && current.heardMs - caller.firstHeardMs <= UNDER_WAY_MS) {
      throw tooSoon(node);
    }
    const message = describe(node, current, caller);
    if (!caller.isCopy) logger.error(message, { node: node.id });
    caller.isCopy = true;
    throw new RejectedError({ code: "node-copied", message });
  }
}

/** `agent leave` on the machine that is in the cluster would remove the node, with all endpoints of the original. */
function describe(
  { facts: { hostname } }: Node,
  current: Machine,
  copy: Pick<Machine, "address">,
): string {
  const which = copy.address === current.address && !current.isAtHome
    ? `both connect from ${copy.address}, and \`agent status\` fails on the one that is refused`
    : `the one at ${current.address} is in the cluster, the one at ${copy.address} is refused`;
  return `Two machines run as ${hostname}: ${which}. If the refused one is the copy, run \`agent leave --force\` on it, then ` +
    "`agent join`. If it is the original, switch the other one off and wait " +
    plainDuration(COPY_PATIENCE_MS);
}

function tooSoon({ facts: { hostname } }: Node): UnavailableError {
  return new UnavailableError(
    "unavailable",
    `${hostname} was just seen on another machine, or has just rebooted. Try again in 10 seconds`,
  );
}
