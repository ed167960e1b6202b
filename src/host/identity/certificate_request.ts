import {
  type Bytes,
  type Clock,
  decodeBase64url,
  encodeUtf8,
  isObject,
  type Logger,
  messageOf,
} from "../../base/mod.ts";
import type { DialResponse } from "../../lib/tls/mod.ts";
import type { CertifyRequest } from "../../model/mod.ts";
import { followRedirects, NodeError } from "../../protocol/trust/mod.ts";
import type { LeaderLink } from "../leader/leader_link.ts";
import type { OwnLeader } from "../ports.ts";
import type { IdentityStore } from "./identity.ts";
import { reclaim } from "./reclaim.ts";

/** How long to look for a leader. A manager asks itself first each time, and may be elected meanwhile. */
const REQUEST_DEADLINE_MS = 5_000;

/** Ports of {@linkcode askForCertificate}. */
export interface CertificateSources {
  readonly link: LeaderLink;
  /** The manager in this process; null: it can have none. */
  readonly ownLeader: OwnLeader | null;
  readonly store: IdentityStore;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Asks this host's own manager if it leads, and otherwise the leader. Returns the answer, whatever it is. */
export async function askForCertificate(
  request: CertifyRequest,
  options: CertificateSources,
): Promise<{ readonly status: number; readonly body: unknown }> {
  const { link, ownLeader, logger } = options;
  try {
    if (ownLeader !== null) return { status: 200, body: await ownLeader.certify(request) };
  } catch (error) {
    logger.debug("This manager cannot sign its own certificate; asking the leader", {
      reason: messageOf(error),
    });
  }
  // Followers refuse an unknown key too, but only the leader can look for an earlier one.
  const answer = await followRedirects(null, {
    ask: (leader) => {
      if (leader !== null) link.tryFirst(leader);
      return askLeader(request, options);
    },
    redirectIn: (one) => link.routes.redirectIn(one),
    maxRedirects: 1,
  });
  return { status: answer.status, body: answer.json() };
}

async function askLeader(
  request: CertifyRequest,
  options: CertificateSources,
): Promise<DialResponse> {
  const { link, store } = options;
  const answer = await link.request({
    method: "POST",
    path: "/v1/self/certificate",
    headers: { "content-type": "application/json" },
    body: encodeUtf8(JSON.stringify(request)),
    freshConnection: true,
    deadlineMs: REQUEST_DEADLINE_MS,
  });
  const address = link.leaderAddress;
  // A node that has never renewed has no earlier key that a backup could have.
  const mayBeRestored = saysRemoved(answer.status, answer.json()) &&
    store.readKeyLinks().length > 0;
  if (!mayBeRestored) return answer;
  if (address === null) throw new NodeError("unavailable", "The leader has changed");
  return await reclaim(
    {
      address,
      trust: store.readTls().trust,
      onLaterRoots: () => {},
      screen: ({ spkiHash }) =>
        Promise.resolve(spkiHash === answer.peer.spkiHash ? null : "its key has changed"),
    },
    request.csr,
    options,
  );
}

/** Whether the answer says that this node was removed: a member never gets these codes. */
export function saysRemoved(status: number, body: unknown): boolean {
  if (body === null || typeof body !== "object" || !("code" in body)) return false;
  return (status === 401 && body.code === "not-authenticated") ||
    (status === 403 && body.code === "not-permitted") ||
    (status === 404 && body.code === "not-found");
}

/** @throws {NodeError} when the answer has no certificate */
export function parseReply(status: number, body: unknown): { certificate: Bytes; roots: Bytes[] } {
  if (
    status !== 200 || !isObject(body) || typeof body.certificate !== "string" ||
    !Array.isArray(body.roots)
  ) {
    const detail = isObject(body) && "detail" in body ? body.detail : "";
    throw new NodeError("unavailable", `The leader answered ${status}: ${detail}`);
  }
  const roots = body.roots.map((root: unknown) => decodeBase64url(String(root)));
  return { certificate: decodeBase64url(body.certificate), roots };
}
