/** The words for a search that has found no leader. */
import { isUnknownRoot, type TlsDialError } from "../../lib/tls/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";

export function rejectionOf(address: string, { refuses }: { readonly refuses: boolean }): Error {
  return new Error(
    refuses
      ? `${address} says that this host is not a member, but no other manager confirms it. ` +
        "If it was removed, run: agent leave --force"
      : `${address} claims to be the leader, but no other manager confirms it. If it is the ` +
        "leader, run: agent follow " +
        address,
  );
}

/** The cluster has the keys of a node's last two certificates. */
export function unknownKey(address: string): Error {
  return new Error(
    `${address} rejected this host: its certificate has expired, and the cluster does not ` +
      "know its key. The host was removed, or its state directory was rolled back, for example " +
      "by an overlay root or an old image. Keep that directory on persistent storage. Then run " +
      "`agent node rm` on a manager, followed by `agent leave --force` and `agent join` here",
  );
}

export function otherIncarnation(address: string): Error {
  return new NodeError(
    "superseded",
    `${address} comes from a different restore or recovery than this host. If it is the ` +
      `correct manager, run: agent follow ${address}`,
  );
}

/** A manager that this host cannot trust says more than those that are dead, whichever was asked last. */
export class DialFailures {
  #untrusted: TlsDialError | null = null;

  /** What to report after this failure. */
  mostTelling(error: TlsDialError): Error {
    if (error.code === "peer-rejected") this.#untrusted = error;
    else if (error.address === this.#untrusted?.address) this.forget();
    const told = error.code === "clock" ? error : this.#untrusted ?? error;
    if (!isUnknownRoot(told)) return told;
    // A host never goes back to a replaced root by itself.
    return new Error(
      `${told.message} If that manager was restored from a backup that predates a CA rotation, ` +
        `run: agent follow ${told.address} --root PIN, using the first pin that \`agent ca ` +
        "status` shows on it",
      { cause: told },
    );
  }

  /** A manager has answered. */
  forget(): void {
    this.#untrusted = null;
  }
}

export function noLeader(cause: Error): NodeError {
  const message = `This node cannot reach a leader: ${cause.message}`;
  return new NodeError("unavailable", message, { cause });
}
