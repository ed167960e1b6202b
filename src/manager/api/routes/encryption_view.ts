import type { Id } from "../../../base/mod.ts";
import type { MemberReport, NetworkKeys } from "../../../model/mod.ts";
import { dateMs } from "../../../protocol/mod.ts";
import type { EncryptionView } from "../../../protocol/schema/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";
import type { ClusterState } from "../../state/mod.ts";

/** Epochs of an encrypted network, with the progress of its members as they have reported it. */
export function encryptionView(
  keys: NetworkKeys,
  { settings, now }: Pick<ClusterState, "settings" | "now">,
  members: readonly MemberReport[],
): EncryptionView {
  const attached = members.filter(({ state }) => state === "attached");
  return {
    slot: keys.slot,
    port: settings.encryptedVxlanPortBase + keys.slot,
    rotationIntervalMs: keys.rotationIntervalMs,
    rotation: keys.rotation,
    epochs: keys.epochs.map(({ epoch, since }) => ({
      epoch,
      since: formatTime(dateMs(since, now)),
      installed: idsOf(attached, ({ report }) => report?.installed.includes(epoch) === true),
      missing: idsOf(attached, ({ report }) => report?.installed.includes(epoch) === false),
      sending: idsOf(members, ({ report }) => report?.oldestSending === epoch),
    })),
    silent: idsOf(attached, ({ alive, report }) => alive && report === null),
    away: idsOf(attached, ({ alive }) => !alive),
  };
}

function idsOf(members: readonly MemberReport[], is: (member: MemberReport) => boolean): Id[] {
  return members.filter(is).map(({ nodeId }) => nodeId);
}
