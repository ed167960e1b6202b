/** The identity with which an attachment begins. Pure. */
import { encodeUtf8, isWorkloadId, sha256 } from "../../../base/mod.ts";
import type { WorkloadIdentity } from "../../../model/mod.ts";
import { workloadIdentityOf } from "../../../protocol/mod.ts";
import { type AttachmentRecord, isOfHost } from "../attachment_store.ts";

/** The `container` that the plugins for CNI and netavark give: `PLUGIN/NETWORK/CONTAINER_ID/INTERFACE`. */
const PLUGIN_KEY = /^(?:cni|netavark)\/[^/]+\/(.+)\/[^/]+$/;

/**
 * - A container of Podman or of another CNI runtime has the ID from that runtime.
 * - Docker tells the ID only after the start. Until then, its container has a provisional one, which no other container's labels match.
 * - Any other workload has the ID of its first attachment. A host has one interface on each network, and all are that host.
 *
 * @param siblings the other attachments in the workload's namespace
 */
export function newIdentity(
  record: AttachmentRecord,
  siblings: readonly WorkloadIdentity[],
): WorkloadIdentity {
  const { id, container = "", owner, aliases = [] } = record;
  if (isOfHost(record)) return { workloadId: "host" };
  const [, containerId] = PLUGIN_KEY.exec(container) ?? [];
  if (containerId !== undefined) {
    // Podman lists a hostname that was chosen as the last alias, behind the short ID.
    const hostname = aliases.at(-2) === containerId.slice(0, 12) ? aliases.at(-1) : undefined;
    return workloadIdentityOf({ workloadId: asWorkloadId(containerId), hostname });
  }
  const sibling = siblings.find(({ workloadId }) => workloadId !== undefined);
  if (sibling !== undefined) return workloadIdentityOf(sibling);
  return { workloadId: owner === undefined ? id : asWorkloadId(`starting.${owner}`) };
}

function asWorkloadId(text: string): string {
  return isWorkloadId(text) ? text : sha256(encodeUtf8(text)).toHex();
}
