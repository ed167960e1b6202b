// uses: openssl
/**
 * An attacker with a recording and a quantum computer, who is played by `openssl` with both hosts' private X25519 keys.
 * It uses none of the agent's cryptography.
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { decodeBase32 } from "../../../src/base/mod.ts";
import { opensslOk, withFiles } from "../../../src/lib/ca/testing/openssl.ts";

/** The DER that precedes the 32 bytes of a private and of a public X25519 key (RFC 8410). */
const PRIVATE_DER = Buffer.from("302e020100300506032b656e04220420", "hex");
const PUBLIC_DER = Buffer.from("302a300506032b656e032100", "hex");

const bytesOf = (text) => Buffer.from(text, "base64url");
const hexOf = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part))).toString("hex");

/** The loans in a capture. `field` is the message's field that has one. */
export function loansIn(capture) {
  const lines = Buffer.from(capture.bytes()).toString("latin1").matchAll(
    /agent-keys\/1 (\{.*\})\n/g,
  );
  const loans = [...lines].flatMap(([, json]) => {
    const { from, to, bootKey, peerKey, ...message } = JSON.parse(json);
    return ["lends", "hybridLends", "chainedLends"].flatMap((field) =>
      Object.entries(message[field] ?? {}).map(([networkId, { epoch, secret }]) => (
        { field, from, to, bootKey, peerKey, networkId, epoch, secret }
      ))
    );
  });
  return [...new Map(loans.map((loan) => [JSON.stringify(loan), loan])).values()];
}

/** What both ends of a loan compute from their private keys. */
export async function agreementOf({ bootKey, peerKey }, lender, borrower) {
  const [first, second] = [await derive(lender, peerKey), await derive(borrower, bootKey)];
  assert.equal(first, second, "these are the two private keys of the loan");
  return first;
}

async function derive(host, publicKey) {
  const { privateKey } = JSON.parse(Deno.readTextFileSync(host.lab.path("/run/agent/boot.key")));
  const files = {
    own: Buffer.concat([PRIVATE_DER, bytesOf(privateKey)]),
    peer: Buffer.concat([PUBLIC_DER, bytesOf(publicKey)]),
  };
  let agreed;
  await withFiles(files, async (directory) => {
    const line = "pkeyutl -derive -keyform der -inkey own -peerform der -peerkey peer -out agreed";
    await opensslOk(directory, ...line.split(" "));
    agreed = hexOf(Deno.readFileSync(`${directory}/agreed`));
  });
  return agreed;
}

/** Unmasks a loan with this label and key material, in hex. The result is in base64url. */
export async function unmask(loan, { clusterId, incarnation }, label, material) {
  const epoch = Buffer.alloc(8);
  epoch.writeBigUInt64BE(BigInt(loan.epoch));
  const parties = [
    ...[loan.from, loan.to].map(decodeBase32),
    ...[loan.bootKey, loan.peerKey].map(bytesOf),
  ];
  const options = [
    "digest:SHA2-256",
    `hexkey:${material}`,
    `hexsalt:${hexOf(...[clusterId, incarnation, loan.networkId].map(decodeBase32))}`,
    `hexinfo:${hexOf(label, "agent/esp/1", epoch, ...parties)}`,
  ].flatMap((option) => ["-kdfopt", option]);
  const printed = await opensslOk("/", "kdf", "-keylen", "32", ...options, "HKDF");
  const mask = Buffer.from(printed.trim().replaceAll(":", ""), "hex");
  return Buffer.from(bytesOf(loan.secret).map((byte, at) => byte ^ mask[at])).toString("base64url");
}
