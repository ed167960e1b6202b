/** The words for a search that has found no leader. */
import { NodeError } from "../../protocol/trust/mod.ts";

export function rejectionOf(address: string, { refuses }: { readonly refuses: boolean }): Error {
  return new Error(
    refuses
      ? `${address} says that this host is not a member, and no other manager confirms it. If it was removed: ` +
        "agent leave --force"
      : `${address} says that it leads, and no other manager confirms it. If it does lead: agent follow ` +
        address,
  );
}

export function otherIncarnation(address: string): Error {
  return new NodeError(
    "superseded",
    `${address} comes from a different restore or recovery than this host. If it is the manager that ` +
      `counts: agent follow ${address}`,
  );
}

export function noLeader(cause: Error): NodeError {
  const message = `This node reaches no leader: ${cause.message}`;
  return new NodeError("unavailable", message, { cause });
}
