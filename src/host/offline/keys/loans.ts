/**
 * A host lends its newest epoch to a peer that has missed it. All pure.
 *
 * The lender's kernel does what it always does. The borrower uses the epoch for that peer alone, so a false one harms no other
 * pair. Its SAs are the ones that the leader's secret will give, so they stay when the leader is back.
 *
 * A borrowed epoch is not passed on, reported or written to disk, and it retires nothing in the journal. For its pair, it
 * displaces an older epoch with the same tag.
 *
 * Both hosts agree to a loan only when two boot keys meet: before either has heard of an SA of the other under them. A machine
 * that was set back to a snapshot would otherwise borrow an epoch again, and install keys that it has used.
 *
 * The borrower's request names its loan secrets. If the lender has the same ones, the loan is hybrid: its mask depends on them,
 * and so resists a quantum computer. Otherwise the mask depends on X25519 alone, so that an older host still reconnects.
 * Nobody on the wire can force that weaker form. A request is signed and must be fresh, and the lender draws a new challenge
 * when the name changes, which makes all earlier requests stale.
 */
import {
  decodeBase64url,
  encodeBase64url,
  findOrdered,
  type Id,
  SecretBytes,
} from "../../../base/mod.ts";
import {
  agreeKey,
  type BootKeyPair,
  cipherOfPair,
  keyContext,
  maskSecret,
} from "../../../lib/esp/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import type { EpochByNetwork, EpochsByNetwork, KeyMessage, SecretByNetwork } from "./message.ts";
import { encryptionIn, type ExchangePeer, holderIn } from "./peers.ts";
import type { Statement } from "./statements.ts";

/** This host and a peer. */
export interface LoanParties {
  /** As the leader has sent it: a borrowed epoch is never passed on. */
  readonly projection: Projection;
  readonly own: BootKeyPair;
  /** Its shared networks are those on which the projection has it as attached. */
  readonly peer: ExchangePeer;
}

/** {@linkcode KeyMessage.newest}. It leaves out what `receives` says, so that the message does not grow. */
export function newestEpochs({ shared }: ExchangePeer, receives: EpochsByNetwork): EpochByNetwork {
  return Object.fromEntries(
    shared.flatMap(({ id, epochs: [newest] }) =>
      newest === undefined || receives[id]?.length ? [] : [[id, newest]]
    ),
  );
}

/** The fields of a message that offer loans. */
type Offer = Pick<KeyMessage, "lends" | "hybridLends" | "seedId">;

/** The statement with the loans that a fresh message asks for and brings. The two keys have just met. The first loan stays. */
export function withLoans(
  statement: Statement,
  { newest, receives, lends = {}, hybridLends, seedId, peerKey }: KeyMessage,
  parties: LoanParties,
): Statement {
  const isHybrid = hybridLends !== undefined && hasSecrets(parties.projection, seedId);
  const loans = isHybrid ? hybridLends : lends;
  const behind: Record<Id, number> = {};
  const offered: Record<Id, SecretByNetwork[Id]> = {};
  for (const { id, epochs: [own = 0] } of parties.peer.shared) {
    const theirs = newest && Math.max(newest[id] ?? 0, ...receives[id] ?? []);
    if (theirs && theirs < own) behind[id] = theirs;
    const loan = peerKey === statement.ownKey ? loans[id] : undefined;
    if (loan !== undefined && loan.epoch > own) offered[id] = loan;
  }
  const borrowed = statement.borrowed ??
    masked(offered, { way: "from-peer", isHybrid }, statement, parties);
  return {
    ...statement,
    ...(Object.keys(behind).length > 0 && { behind }),
    ...(borrowed && { borrowed }),
  };
}

/** The statement with the loan secrets that a fresh message names, if the peer is due a loan. */
export function withNamedSecrets(statement: Statement, { newest, seedId }: KeyMessage): Statement {
  const { behind, ...rest } = statement;
  if (behind === undefined) return statement;
  if (newest !== undefined) return { ...statement, seedId: seedId ?? null };
  // This message is no request: the peer accepts no further loan under these two keys.
  return awaitsRequest(statement) ? rest : statement;
}

/**
 * Whether this host needs a fresh request to know if the peer wants a loan, and in which form. Until then it offers none. It also
 * keeps quiet about its SAs, because a peer that has heard of them accepts no loan. The request is missing in these cases:
 *
 * - The peer has only spoken of an earlier key of this host.
 * - This host was upgraded, and its older program has ignored the name in the request.
 * - A stale request has a different name than the last fresh one, for instance because the peer has fallen back to 0.8.0.
 */
export function awaitsRequest(statement: Statement | undefined, stale?: KeyMessage): boolean {
  if (statement?.behind === undefined) return statement?.isOneSided === true;
  if (stale?.newest === undefined) return statement.seedId === undefined;
  return statement.seedId !== (stale.seedId ?? null);
}

/** The loans for a peer. An offer stands until the peer says that it has a newer epoch. */
export function loansTo(statement: Statement, parties: LoanParties): Offer {
  const due: Record<Id, SecretByNetwork[Id]> = {};
  for (const { id } of parties.peer.shared) {
    const theirs = statement.behind?.[id];
    if (theirs === undefined || statement.receives[id]?.some((epoch) => epoch > theirs)) continue;
    const keys = encryptionIn(parties.projection, id);
    const newest = keys?.epochs[0];
    if (keys === null || newest === undefined) continue;
    // The peer does not know the stances of an epoch that it has missed.
    const stancesOf = (nodeId: Id) => holderIn(keys, nodeId)?.chacha;
    const cipher = cipherOfPair(
      stancesOf(parties.projection.node.id),
      stancesOf(parties.peer.nodeId),
      newest.epoch,
    );
    due[id] = { ...newest, ...(cipher !== "aes-gcm" && { cipher }) };
  }
  const { seedId } = statement;
  const isHybrid = hasSecrets(parties.projection, seedId);
  const loans = masked(due, { way: "to-peer", isHybrid }, statement, parties);
  if (loans === undefined) return {};
  return isHybrid ? { seedId, hybridLends: loans } : { lends: loans };
}

/** Whether this host has the loan secrets that a peer has named. */
function hasSecrets({ loanSecrets }: Projection, seedId: Id | null | undefined): seedId is Id {
  return loanSecrets !== undefined && loanSecrets.seedId === seedId;
}

/** Masks or unmasks secrets, and returns undefined if there are none. A hybrid loan leaves out a network without a loan secret. */
function masked(
  secrets: SecretByNetwork,
  { way, isHybrid }: { readonly way: "to-peer" | "from-peer"; readonly isHybrid: boolean },
  { bootKey }: Statement,
  { projection: { clusterId, incarnation, node, loanSecrets }, own, peer }: LoanParties,
): SecretByNetwork | undefined {
  if (Object.keys(secrets).length === 0) return undefined;
  const here = { id: node.id, bootPublicKey: own.publicKey };
  const there = { id: peer.nodeId, bootPublicKey: decodeBase64url(bootKey) };
  const [sender, receiver] = way === "to-peer" ? [here, there] : [there, here];
  const agreed = agreeKey(own, there.bootPublicKey);
  const result: Record<Id, SecretByNetwork[Id]> = {};
  for (const [networkId, { epoch, secret, cipher }] of Object.entries(secrets)) {
    const lasting = findOrdered(loanSecrets?.secrets ?? [], ({ id }) => id, networkId);
    if (isHybrid && lasting === null) continue;
    const loanSecret = isHybrid && lasting
      ? new SecretBytes(decodeBase64url(lasting.secret))
      : null;
    const context = keyContext({ clusterId, incarnation, networkId, epoch, sender, receiver });
    const bytes = maskSecret(decodeBase64url(secret), { agreed, loanSecret }, context);
    result[networkId] = { epoch, secret: encodeBase64url(bytes), ...(cipher && { cipher }) };
  }
  return result;
}
