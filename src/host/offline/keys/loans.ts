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

/** The statement with the loans that a fresh message asks for and brings. The two keys have just met. The first loan stays. */
export function withLoans(
  statement: Statement,
  { newest, receives, lends = {}, peerKey }: KeyMessage,
  parties: LoanParties,
): Statement {
  const behind: Record<Id, number> = {};
  const offered: Record<Id, SecretByNetwork[Id]> = {};
  for (const { id, epochs: [own = 0] } of parties.peer.shared) {
    const theirs = newest && Math.max(newest[id] ?? 0, ...receives[id] ?? []);
    if (theirs && theirs < own) behind[id] = theirs;
    const loan = peerKey === statement.ownKey ? lends[id] : undefined;
    if (loan !== undefined && loan.epoch > own) offered[id] = loan;
  }
  const borrowed = statement.borrowed ?? masked(offered, "from-peer", statement, parties);
  return {
    ...statement,
    ...(Object.keys(behind).length > 0 && { behind }),
    ...(borrowed && { borrowed }),
  };
}

/** {@linkcode KeyMessage.lends}: an offer stands until the peer says that it has a newer epoch. */
export function loansTo(statement: Statement, parties: LoanParties): SecretByNetwork | undefined {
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
  return masked(due, "to-peer", statement, parties);
}

/** Seals secrets, or opens them. Undefined: there are none. */
function masked(
  secrets: SecretByNetwork,
  way: "to-peer" | "from-peer",
  { bootKey }: Statement,
  { projection: { clusterId, incarnation, node }, own, peer }: LoanParties,
): SecretByNetwork | undefined {
  if (Object.keys(secrets).length === 0) return undefined;
  const here = { id: node.id, bootPublicKey: own.publicKey };
  const there = { id: peer.nodeId, bootPublicKey: decodeBase64url(bootKey) };
  const [sender, receiver] = way === "to-peer" ? [here, there] : [there, here];
  const agreed = agreeKey(own, there.bootPublicKey);
  return Object.fromEntries(
    Object.entries(secrets).map(([networkId, { epoch, secret, cipher }]) => {
      const context = keyContext({ clusterId, incarnation, networkId, epoch, sender, receiver });
      const bytes = maskSecret(decodeBase64url(secret), agreed, context);
      return [networkId, { epoch, secret: encodeBase64url(bytes), ...(cipher && { cipher }) }];
    }),
  );
}
