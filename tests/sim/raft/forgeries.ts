import type { MemberId, Message, Status } from "../../../src/lib/raft/mod.ts";
import type { Prng } from "./prng.ts";

/** Messages that a hostile member, which knows the log, could send to a member with this status. */
export function forgeries(prng: Prng, from: MemberId, to: Status): readonly Message[] {
  const term = to.term + prng.pick([0, 1, 100, 1e9, 2 ** 51]);
  const envelope = { from, to: to.id, term };
  const place = { term, index: to.last.index + 1000 };
  const data = new Uint8Array([6]);
  const meta = { ...place, membership: { voters: [from], learners: [] } };
  return prng.shuffle<Message>([
    { kind: "heartbeat", ...envelope, commit: 0, match: 1e9, round: 0 },
    {
      kind: "append",
      ...envelope,
      prev: to.last,
      entries: [{ term, index: to.last.index + 1, kind: "data", data }],
      commit: to.last.index + 1,
    },
    { kind: "snapshot-part", ...envelope, meta, offset: 0, data, done: true },
    { kind: "pre-vote", ...envelope, last: place },
    { kind: "vote", ...envelope, last: place, transfer: true },
    { kind: "vote-reply", ...envelope, granted: true },
    { kind: "pre-vote-reply", ...envelope, granted: false },
    { kind: "append-accepted", ...envelope, match: to.last.index },
    { kind: "append-accepted", ...envelope, match: 1e9 },
    { kind: "heartbeat-reply", ...envelope, round: 1e9 },
    { kind: "roll-call", ...envelope },
    { kind: "roll-call-reply", ...envelope, commit: 1e9, membership: meta.membership },
    { kind: "timeout-now", ...envelope },
  ]);
}
