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
 * The borrower's request names its loan secrets, and the lender uses the strongest form that both have: see `loan_secrets.ts`.
 * Nobody on the wire can force a weaker form. A request is signed and must be fresh, and the lender draws a new challenge
 * when a name changes, which makes all earlier requests stale.
 */
import { decodeBase64url, encodeBase64url, type Id } from "../../../base/mod.ts";
import {
  agreeKey,
  type BootKeyPair,
  cipherOfPair,
  keyContext,
  maskSecret,
} from "../../../lib/esp/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { commonForm, type LoanForm, loanNamesOf, loanSecretOf } from "./loan_secrets.ts";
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
type Offer = Pick<KeyMessage, "lends" | "hybridLends" | "chainedLends" | "seedId" | "chainId">;

/** The statement with the loans that a fresh message asks for and brings. The two keys have just met. The first loan stays. */
export function withLoans(
  statement: Statement,
  message: KeyMessage,
  parties: LoanParties,
): Statement {
  const { newest, receives, peerKey } = message;
  const { form, loans = {} } = readOffer(message, parties.projection);
  const behind: Record<Id, number> = {};
  const offered: Record<Id, SecretByNetwork[Id]> = {};
  for (const { id, epochs: [own = 0] } of parties.peer.shared) {
    const theirs = newest && Math.max(newest[id] ?? 0, ...receives[id] ?? []);
    if (theirs && theirs < own) behind[id] = theirs;
    const loan = peerKey === statement.ownKey ? loans[id] : undefined;
    if (loan !== undefined && loan.epoch > own) offered[id] = loan;
  }
  const borrowed = statement.borrowed ??
    masked(offered, { way: "from-peer", form }, statement, parties);
  return {
    ...statement,
    ...(Object.keys(behind).length > 0 && { behind }),
    ...(borrowed && { borrowed }),
  };
}

/** The loans of a message that this host can unmask. */
function readOffer(
  { lends, hybridLends, chainedLends, seedId, chainId }: Offer,
  projection: Projection,
): { readonly form: LoanForm; readonly loans: SecretByNetwork | undefined } {
  const own = loanNamesOf(projection);
  if (chainedLends && chainId && chainId === own.chainId) {
    return { form: "chained", loans: chainedLends };
  }
  if (hybridLends && seedId && seedId === own.seedId) return { form: "static", loans: hybridLends };
  return { form: "classical", loans: lends };
}

/** The statement with the loan secrets that a fresh message names, if the peer is due a loan. */
export function withNamedSecrets(
  statement: Statement,
  { newest, seedId, chainId }: KeyMessage,
): Statement {
  const { behind, ...rest } = statement;
  if (behind === undefined) return statement;
  if (newest !== undefined) {
    return { ...statement, seedId: seedId ?? null, chainId: chainId ?? null };
  }
  // This message is no request: the peer accepts no further loan under these two keys.
  return awaitsRequest(statement) ? rest : statement;
}

/**
 * Whether this host needs a fresh request to know if the peer wants a loan, and in which form. Until then it offers none. It also
 * keeps quiet about its SAs, because a peer that has heard of them accepts no loan. The request is missing in these cases:
 *
 * - The peer has only spoken of an earlier key of this host.
 * - This host was upgraded, and its older program has ignored a name in the request.
 * - A stale request has different names than the last fresh one, for instance because the peer has fallen back to an older release.
 */
export function awaitsRequest(statement: Statement | undefined, stale?: KeyMessage): boolean {
  if (statement?.behind === undefined) return statement?.isOneSided === true;
  const { seedId, chainId } = statement;
  if (stale?.newest === undefined) return seedId === undefined || chainId === undefined;
  return seedId !== (stale.seedId ?? null) || chainId !== (stale.chainId ?? null);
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
  const form = commonForm(parties.projection, statement);
  const loans = form && masked(due, { way: "to-peer", form }, statement, parties);
  if (!loans) return {};
  if (form === "classical") return { lends: loans };
  const names = loanNamesOf(parties.projection);
  return form === "chained" ? { ...names, chainedLends: loans } : { ...names, hybridLends: loans };
}

/** Masks or unmasks secrets, and returns undefined if there are none. It leaves out a network whose loan secret this host lacks. */
function masked(
  secrets: SecretByNetwork,
  { way, form }: { readonly way: "to-peer" | "from-peer"; readonly form: LoanForm },
  { bootKey }: Statement,
  { projection, own, peer }: LoanParties,
): SecretByNetwork | undefined {
  if (Object.keys(secrets).length === 0) return undefined;
  const { clusterId, incarnation, node } = projection;
  const here = { id: node.id, bootPublicKey: own.publicKey };
  const there = { id: peer.nodeId, bootPublicKey: decodeBase64url(bootKey) };
  const [sender, receiver] = way === "to-peer" ? [here, there] : [there, here];
  const agreed = agreeKey(own, there.bootPublicKey);
  const result: Record<Id, SecretByNetwork[Id]> = {};
  for (const [networkId, { epoch, secret, cipher }] of Object.entries(secrets)) {
    const loanSecret = form === "classical"
      ? null
      : loanSecretOf(projection, form, { networkId, epoch });
    if (form !== "classical" && loanSecret === null) continue;
    const context = keyContext({ clusterId, incarnation, networkId, epoch, sender, receiver });
    const bytes = maskSecret(decodeBase64url(secret), { agreed, loanSecret }, context);
    result[networkId] = { epoch, secret: encodeBase64url(bytes), ...(cipher && { cipher }) };
  }
  return Object.keys(result).length > 0 ? result : undefined;
}
