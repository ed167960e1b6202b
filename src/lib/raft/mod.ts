/**
 * Raft as a pure state machine: one member's part in replicating a log. Start with `raft.ts`. Time comes in as
 * {@linkcode Raft.tick}, messages as {@linkcode Raft.step}, requests as {@linkcode Raft.propose} and its
 * like. The work to do comes out as a {@linkcode Ready}. It has no clock, no socket and no disk, and the same
 * calls give the same answers. Entries are opaque bytes.
 *
 * It follows Ongaro's paper ("In Search of an Understandable Consensus Algorithm", extended version) and
 * thesis ("Consensus: Bridging Theory and Practice"). It has:
 * - PreVote;
 * - CheckQuorum: a leader that does not hear a majority for an election timeout steps down, and a member that
 *   hears a leader grants no vote;
 * - pipelined and batched replication with bounded windows, and snapshots in pieces;
 * - membership changes of one member at a time, learners first, each effective as soon as it is in the log;
 * - leadership transfer;
 * - a roll call, by which a member that was away learns of removals before it trusts a sender;
 * - linearizable reads by ReadIndex, which trust no clock.
 *
 * Messages go to and from the leader only: a follower refuses proposals and reads, and names the leader.
 *
 * ```ts
 * import { type Message, Raft, type Ready, type Storage } from "./mod.ts";
 * import type { Random } from "../../base/mod.ts";
 *
 * declare const random: Random;
 * declare const storage: Storage;
 * declare const save: (ready: Ready) => void;
 * declare const send: (messages: readonly Message[]) => void;
 * declare const apply: (ready: Ready) => void;
 *
 * const raft = new Raft({ id: "a", storage, random, floor: 0 });
 * raft.campaign();
 * raft.propose(new Uint8Array([1]));
 * for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
 *   send(ready.early);
 *   save(ready);
 *   send(ready.messages);
 *   apply(ready);
 *   raft.advance();
 * }
 * ```
 *
 * ## What the caller must do
 *
 * **After every call** (or after several: that is the batching), handle {@linkcode Raft.ready} until it is
 * null. Then wait for the next message, request or tick. For each:
 *
 * 1. Send `early`. It may also wait, as long as it goes out.
 * 2. Save `chunks`, `snapshot`, `entries` and `hardState`: all but the chunks in one transaction. When
 *    `mustSync`, fsync. If fsync fails, end the process: the kernel may have dropped the data that it could
 *    not write, and would report the next fsync as a success.
 * 3. When `mustSync`, record `hardState.serial` in a second place, the *floor*, and fsync that too.
 * 4. Send `messages`. A message that goes out before 2 and 3 could promise something that a crash then loses.
 * 5. Restore the state machine from `snapshot`; apply `committed`; serve `reads`, fail `lostReads`.
 * 6. Call {@linkcode Raft.advance}. Until then `ready` may not be called again, but everything else may.
 *
 * A proposal is done when an entry with its index *and* term comes out in `committed`. Its outcome is unknown
 * when an entry with a different term comes out at that index, or when the member has stopped leading and a
 * snapshot has skipped the index. The client then asks again under the same request id.
 *
 * **Ticks** come at even intervals, a few per heartbeat. Only liveness depends on them: late or doubled ticks
 * cause elections, never a wrong answer.
 *
 * **Messages** may be lost, doubled, delayed and reordered. The connection must have proved the sender's id.
 * Messages from non-members are dropped. A member that was away while others joined does not find them in its
 * own log, so the caller tells it (`isNewMember`). `step` never throws because of a message: it ignores a
 * message that an honest member cannot have sent, and returns the reason.
 *
 * **Snapshots** are made by the caller. {@linkcode Raft.snapshotMeta} gives the position and the membership
 * that belong to the applied state. Write the snapshot, then drop entries up to that position, or fewer. A
 * snapshot that is replaced while a leader sends it is sent again from the beginning. So make the interval
 * between snapshots much longer than the time to send one, or keep the previous one for a while.
 *
 * **A new cluster** begins with one member whose storage has a snapshot at index 0 that names it as the only
 * voter. A member that joins begins with an empty membership and waits. The leader adds it as a learner, and
 * promotes it when it has caught up.
 *
 * **A member that was removed may come back under its id**, with an empty disk. Members that were off still count it as a
 * voter, and their logs lack what it had acknowledged (thesis, 3.8). So give its storage a position that the present leader
 * has committed in its own term, as `promised`. The member then votes as if it had that entry, and follows no earlier leader.
 * Each rightful candidate has the entry, so this delays no election.
 *
 * **Lost data**: a member is damaged when its hard state has a lower serial than its floor, or when a leader
 * says that it has acknowledged entries that its log does not hold. It then answers and votes no more
 * ({@linkcode Raft.damage} says why). Save {@linkcode Raft.promised}, so that a restart does not forget the loss. Fail every
 * request that still waits for the member, remove it, and let it join again.
 *
 * **Broken invariants** (paper, figure 3) throw `InvariantError` out of the call that finds them: the program
 * has a defect. The process must end without saving or sending anything more.
 *
 * @module
 */
export type { Limits } from "./limits.ts";
export { decodeMembership, majorityOf, requireMembershipFormat } from "./membership.ts";
export type * from "./message.ts";
export { Raft, type RaftOptions } from "./raft.ts";
export type { Ready } from "./ready.ts";
export type { Storage } from "./storage.ts";
export {
  type Complaint,
  type ConfirmedRead,
  type Entry,
  entryBytes,
  type EntryKind,
  type HardState,
  isBefore,
  type MemberId,
  type Membership,
  type MembershipChange,
  NO_POSITION,
  type PeerStatus,
  type Position,
  type Proposed,
  type ReadRequested,
  type Refusal,
  type RefusalCode,
  type Role,
  type SnapshotChunk,
  type SnapshotMeta,
  type Status,
} from "./types.ts";
