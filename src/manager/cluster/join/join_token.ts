import { createHmac } from "node:crypto";
import {
  type Bytes,
  decodeBase32,
  decodeBase64url,
  encodeUtf8,
  type Id,
  present,
} from "../../../base/mod.ts";
import { hashSecret, makeToken, rootPinOf } from "../../../lib/ca/mod.ts";
import type { Authority, Command, TokenOutcome, TokenWriteRequest } from "../../../model/mod.ts";
import { valueOf } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

const TOKEN_LABEL = encodeUtf8("agent/token/1");
const SECRET_BYTES = 16;

/**
 * Makes a join token. Its secret is derived from the root key and the token's id, so a request that is
 * repeated after a lost reply gets the same token, though only the hash is stored.
 */
export async function createToken(
  log: LeaderLog,
  { token, ...origin }: TokenWriteRequest,
): Promise<TokenOutcome> {
  const { authority, rootHistory: { rootNumber } } = log.state;
  const secretHash = hashSecret(secretOf(token.id, authority));
  const command: Command = { kind: "token.create", body: { ...token, secretHash, rootNumber } };
  const outcome = await log.write({ ...origin, command });
  if (!outcome.ok) return { outcome, text: null };
  const made = valueOf("token.create", outcome.value);
  const secret = secretOf(made.id, authority);
  // Made with a different root key: its secret can no longer be derived.
  if (hashSecret(secret) !== made.secretHash) return { outcome, text: null };
  const root = decodeBase64url(present(authority.roots[0], "the root certificate"));
  return { outcome, text: makeToken({ rootSpkiPin: rootPinOf(root), secret }) };
}

function secretOf(tokenId: Id, { rootKey }: Authority): Bytes {
  const mac = createHmac("sha256", decodeBase64url(rootKey));
  const digest = mac.update(TOKEN_LABEL).update(decodeBase32(tokenId)).digest();
  return new Uint8Array(digest).slice(0, SECRET_BYTES);
}
