/** A check repeats its frames until they arrive, which hides a loss. So hosts also count frames that are sent once, and send a GSO burst. */
import type { Id } from "../../../base/mod.ts";
import type { CheckCause, CheckOrder, DirectionVerdict } from "../../../model/mod.ts";
import { isBefore, Level } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { blame, type CheckedEnd } from "./diagnose_pair.ts";

/** Maximum number of counted frames to one peer. */
const FRAMES_PER_PEER = 50;
/** Maximum number of counted frames to one host. Its socket has room for them, so that it loses none itself. */
const FRAMES_PER_HOST = 1_000;
/** Minimum number of lost frames that is a fault: a tenth, or more in a large network. */
const FAULTY_LOSS = 5;

/** The part of an order that makes hosts count. Routine checks do not, so an idle line stays quiet. */
export function countingFor(
  state: ClusterState,
  networkId: Id,
  cause: CheckCause,
  participants: readonly Id[],
): Pick<CheckOrder, "countFrames" | "sendsBurst"> {
  const allHave = (level: number) =>
    participants.every((id) => (state.nodes.get(id)?.facts.featureLevel ?? 0) >= level);
  if ((cause !== "asked" && cause !== "fault") || !allHave(Level.services)) return {};
  const frames = Math.min(FRAMES_PER_PEER, Math.floor(FRAMES_PER_HOST / participants.length));
  // A burst enters at the bridge, which during a switchover may not forward to the device under test.
  const isSwitching = isBefore(state.networks.get(networkId)?.switchover?.step, "done");
  const sendsBurst = !isSwitching && state.level >= Level.spokes && allHave(Level.spokes);
  return {
    countFrames: frames < 2 * FAULTY_LOSS ? 0 : frames,
    ...(sendsBurst && { sendsBurst }),
  };
}

/** A missing burst is a fault of its own only where all other frames pass, and the sender has had the answer that it waits for. */
export function withBurst(
  verdict: DirectionVerdict,
  from: CheckedEnd,
  to: CheckedEnd,
): DirectionVerdict {
  const isWell = verdict.small.outcome === "ok" && verdict.full.outcome === "ok";
  const wasSent = (from.peers.get(to.nodeId)?.answered.small ?? "none") !== "none";
  if (!isWell || !wasSent || !to.peers.get(from.nodeId)?.missesBurst) return verdict;
  const reason =
    `single packets from ${from.hostname} reach ${to.hostname}, but GSO bursts do not, so ` +
    `bulk TCP stalls: a NIC offload on ${from.hostname} is faulty. ` +
    "Try ethtool -K INTERFACE tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off " +
    "there, and see agent doctor";
  return { ...verdict, full: blame("route", reason) };
}

/** Adds what the receiver has counted. A loss explains missing frames of any size, so it replaces a guess at the MTU. */
export function withLoss(
  verdict: DirectionVerdict,
  from: CheckedEnd,
  to: CheckedEnd,
): DirectionVerdict {
  const loss = to.peers.get(from.nodeId)?.loss;
  // A path by TCP drops what exceeds its window, and the counted frames of several peers can do that themselves.
  if (loss === undefined || verdict.path?.isByTcp) return verdict;
  if (loss.lost < FAULTY_LOSS) return { ...verdict, loss };
  const lossy = blame(
    "route",
    `${loss.lost} of ${loss.sent} small packets from ${from.hostname} to ${to.hostname} are ` +
      "lost: a link may be faulty, overloaded or rate-limited. " +
      "To locate the loss, run agent trace between workloads on these hosts",
  );
  return {
    ...verdict,
    loss,
    small: lossy,
    full: verdict.full.outcome === "ok" ? verdict.full : lossy,
  };
}
