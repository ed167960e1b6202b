/**
 * Hosts of one site send each other plain networks in the clear. So a member comes to a new address or into a different
 * site only by the proof of a join:
 *
 * 1. The leader orders the member to answer probes at that address.
 * 2. Up to three members of the site probe it. One answer without a NAT is enough.
 * 3. Only then is the change written. Until then, no host sends from or to the new address.
 *
 * @module
 */
import {
  Backoff,
  type Clock,
  encodeBase64url,
  type Id,
  newId,
  type Random,
} from "../../../base/mod.ts";
import type { CommandBodies, Node, NodeFacts } from "../../../model/mod.ts";
import { Level, ownSiteCommand, siteOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { missOf, PROBE_BYTES } from "../join/site_probe.ts";
import type { Witnesses } from "../join/witnesses.ts";
import { RejectedError } from "../rejected_error.ts";
import type { HostQuestions } from "./host_questions.ts";

/** How long to wait until the member answers probes. */
const ECHO_MS = 3_000;
/** How long a report waits for a proof. One that succeeds takes a few round trips, and one that fails takes seconds. */
const REPORT_WAITS_MS = 1_000;
/** How long a result counts. After a failure it is short at first: the other members may be about to move, too. */
const RESULT_LASTS = { proof: 60_000, failures: { firstMs: 1_000, longestMs: 16_000 } };

/** What {@linkcode SiteProofs} needs. */
export interface SiteProofsOptions {
  readonly state: () => Pick<ClusterState, "nodes" | "siteMembers" | "settings" | "refusalOfVtep">;
  readonly questions: Pick<HostQuestions, "askOne">;
  readonly witnesses: Pick<Witnesses, "ask">;
  readonly clock: Clock;
  readonly random: Random;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** Whether the node has reported that it lacks the address which the cluster knows. */
  readonly lacksAddress: (nodeId: Id) => boolean;
}

/** Whether the cluster may take a new address. If not, `objection` says why, unless the proof has only not ended yet. */
export type MoveVerdict =
  | { readonly isProved: true }
  | { readonly isProved: false; readonly objection: string | null };

const PROVED: MoveVerdict = { isProved: true };

/** The proofs of one new address. */
interface Move {
  readonly address: string;
  readonly site: string;
  readonly pauses: Backoff;
  verdict: MoveVerdict;
  /** When the verdict ends; `Infinity` while a proof runs. */
  againAtMs: number;
}

/** Runs the steps at the head of this file. */
export class SiteProofs {
  readonly #options: SiteProofsOptions;
  readonly #moves = new Map<Id, Move>();

  constructor(options: SiteProofsOptions) {
    this.#options = options;
  }

  /** Judges the VTEP address in a report. It begins a proof if one is due, and waits a second at most. */
  async judge(node: Node, facts: NodeFacts): Promise<MoveVerdict> {
    const { clock, isConnected } = this.#options;
    const site = siteOf(node);
    const address = facts.vtepAddress;
    if (address === node.facts.vtepAddress || !this.#needsProof({ ...node, facts }, site)) {
      this.forget(node.id);
      return PROVED;
    }
    let move = this.#moves.get(node.id);
    if (move?.address !== address || move.site !== site) {
      const pauses = new Backoff(RESULT_LASTS.failures);
      move = { address, site, pauses, verdict: { isProved: false, objection: null }, againAtMs: 0 };
      this.#moves.set(node.id, move);
    }
    if (clock.monotonicMs() < move.againAtMs) return move.verdict;
    if (move.verdict.isProved) move.verdict = { isProved: false, objection: null };
    // A host that moves opens a new stream, and then reports again.
    if (!isConnected(node.id)) return move.verdict;
    const ended = Promise.withResolvers<void>();
    const cancel = clock.schedule(REPORT_WAITS_MS, ended.resolve);
    await Promise.race([this.#prove(node, move), ended.promise]).finally(cancel);
    return move.verdict;
  }

  /** Checks a person's change of a node's site. @throws {RejectedError} `address-unreachable` */
  async requireForUpdate({ id, site }: CommandBodies["node.update"]): Promise<void> {
    const { state } = this.#options;
    const node = state().nodes.get(id);
    if (node === undefined || site === undefined || site === siteOf(node)) return;
    if (!this.#needsProof(node, site)) return;
    const { hostname, vtepAddress } = node.facts;
    const isTaken = [...state().siteMembers.get(site) ?? []]
      .some((other) => state().nodes.get(other)?.facts.vtepAddress === vtepAddress);
    // The state refuses that, and names the holder.
    if (isTaken) return;
    const hasMoved = () => state().nodes.get(id)?.facts.vtepAddress !== vtepAddress;
    const miss = await this.#probe(node, vtepAddress, site) ??
      (hasMoved() ? `The address of ${hostname} has just changed` : null);
    if (miss === null) return;
    throw new RejectedError({
      code: "address-unreachable",
      field: "/site",
      message:
        `${miss}. Plain networks are not encrypted within a site, so ${hostname} can move to ` +
        `${site} only if a host there can reach it without NAT`,
    });
  }

  /** The node is no longer a member, or wants no new address. */
  forget(nodeId: Id): void {
    this.#moves.delete(nodeId);
  }

  /** An older program cannot answer, and moves on its word. What the state refuses gets the state's better reason. */
  #needsProof({ id, facts }: Node, site: string): boolean {
    const state = this.#options.state();
    const members = state.siteMembers.get(site) ?? new Set();
    return members.size > Number(members.has(id)) && facts.featureLevel >= Level.edge &&
      state.refusalOfVtep(facts.vtepAddress, site) === null;
  }

  async #prove(node: Node, move: Move): Promise<void> {
    const { clock, state } = this.#options;
    move.againAtMs = Infinity;
    const miss = await this.#probe(node, move.address, move.site);
    move.againAtMs = clock.monotonicMs() +
      (miss === null ? RESULT_LASTS.proof : move.pauses.next());
    move.verdict = miss === null ? PROVED : {
      isProved: false,
      objection:
        `${miss}. The cluster keeps the address ${node.facts.vtepAddress} for this host's ` +
        "networks and will retry. If the host has left its site, run on a manager: " +
        `\`${ownSiteCommand(node, [...state().siteMembers.keys()])}\``,
    };
  }

  /** Returns why the proof has failed, or null. */
  async #probe(node: Node, address: string, site: string): Promise<string | null> {
    const { state, questions, witnesses, random, isConnected } = this.#options;
    const { hostname } = node.facts;
    const port = state().settings.plainVxlanPort;
    const probe = { address, port, payload: encodeBase64url(random.bytes(PROBE_BYTES)) };
    const echo = isConnected(node.id)
      ? await questions.askOne(node.id, "echo", { probeId: newId(random), ...probe }, ECHO_MS)
      : null;
    if (echo === null) return `The agent on ${hostname} is not responding to the leader`;
    if (echo.fault !== null) return `${hostname} cannot answer at ${address}: ${echo.fault}`;
    const testimony = await witnesses.ask(this.#witnessesFor(node, site), probe);
    return testimony === null
      ? `No other host in the site ${site} is available to confirm that ${address} is reachable`
      : missOf(testimony, site, probe);
  }

  /** Hosts that have left together reach each other, too. So they count only if all have moved, as on a renumbered LAN. */
  #witnessesFor({ id }: Node, site: string): readonly Node[] {
    const { state, isConnected, lacksAddress } = this.#options;
    const others = [...state().siteMembers.get(site) ?? []]
      .filter((other) => other !== id && isConnected(other))
      .flatMap((other) => state().nodes.get(other) ?? []);
    const settled = others.filter(({ id }) => !this.#moves.has(id) && !lacksAddress(id));
    return settled.length > 0 ? settled : others;
  }
}
