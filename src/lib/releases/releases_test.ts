import assert from "node:assert/strict";
import { compareVersions } from "../../base/mod.ts";
import {
  parseKeyList,
  parseRelease,
  parseStatement,
  ProgramStore,
  ReleaseError,
  ReleaseKeys,
  signerOf,
} from "./mod.ts";
import { hashOf, listOf, Signer } from "./testing/signer.ts";

for (const type of ["ed25519", "ecdsa", "rsa"]) {
  Deno.test(`a signature of ssh-keygen with ${type} holds for its text, its purpose and its key alone`, () => {
    const signer = new Signer("-t", type);
    const signed = signer.sign("\uFEFFtext ä\r\n");
    assert.equal(signerOf(signed), signer.fingerprint);
    assert.equal(signerOf(signer.sign("text", "-O", "hashalg=sha256")), signer.fingerprint);
    assert.equal(
      signerOf({ ...signed, signature: signed.signature.replaceAll("\n", "\r\n") }),
      signer.fingerprint,
    );
    assert.deepEqual([...parseKeyList(`\uFEFF# ours\r\n${signer.publicKey}`).keys.keys()], [
      signer.fingerprint,
    ]);
    assert.throws(() => signerOf({ ...signed, text: "text" }), /signature does not match/);
    assert.throws(() => signerOf(signer.sign("text", "-n", "git")), /different purpose/);
    const [, head, body, tail] = /^(.*\n)([^-]*)([^]*)/.exec(signed.signature);
    const bytes = Uint8Array.fromBase64(body);
    for (const at of bytes.keys()) {
      const signature = head + bytes.with(at, bytes[at] ^ 1).toBase64() + tail;
      assert.throws(() => signerOf({ ...signed, signature }), ReleaseError, `byte ${at}`);
    }
  });
}

Deno.test("a private, a weak and an unknown key are refused with the reason", () => {
  assert.throws(() => parseKeyList(Deno.readTextFileSync(new Signer().path)), /private key/);
  assert.throws(() => parseKeyList(new Signer("-t", "rsa", "-b", "1024").publicKey), /2048/);
  assert.throws(
    () => parseKeyList(new Signer("-t", "ecdsa", "-b", "384").publicKey),
    /must be Ed25519/,
  );
  assert.throws(() => parseKeyList("\nhello"), /Line 2/);
});

Deno.test("only a newer statement of a pinned key replaces the keys", () => {
  const [first, second] = [new Signer(), new Signer()];
  const keys = new ReleaseKeys(Deno.makeTempDirSync());
  const statement = first.sign(`agent-release-keys 1\n${second.publicKey}`);
  assert.throws(() => keys.follow(statement), /not one of this host's release keys/);
  keys.pin(parseKeyList(first.publicKey));
  assert.throws(
    () => keys.follow(second.sign(statement.text)),
    /not one of this host's release keys/,
  );
  assert.throws(() => keys.follow(first.sign(second.publicKey)), /not newer/);
  keys.follow(statement);
  assert.equal(keys.verify(second.sign("list")), "list");
  assert.throws(() => keys.verify(first.sign("list")), /not one of this host's release keys/);
  keys.pin(parseKeyList(first.publicKey));
  assert.throws(() => keys.follow(statement), /not newer/);
});

Deno.test("a list has one version, and may have packages, directories and the line ends of Windows", () => {
  const text = `${hashOf("a")}  agent_0.7.0_amd64.deb\r\n${
    hashOf("b")
  } *./agent-0.7.0-linux-aarch64\r\n`;
  assert.deepEqual([...parseRelease(text).programs], [["aarch64", {
    name: "agent-0.7.0-linux-aarch64",
    sha256: hashOf("b"),
  }]]);
  assert.throws(() => parseRelease(text + listOf("c", "0.8.0")), /several versions/);
  assert.throws(() => parseRelease("agent-release-keys 1\n"), /has no sha256sum line/);
  const versions = [
    "0.6.9",
    "0.7.0-beta",
    "0.7.0-beta.2",
    "0.7.0-beta.11",
    "0.7.0-rc",
    "0.7.0-rc2",
    "0.7.0-rc10",
    "0.7.0",
    "0.10.0",
  ];
  assert.deepEqual(versions.toReversed().sort(compareVersions), versions);
});

Deno.test("a program gets its name only when it is whole and right", async () => {
  const store = new ProgramStore(Deno.makeTempDirSync());
  const bytes = new Uint8Array([1, 2, 3, 4]);
  const program = { sha256: hashOf(bytes), sizeBytes: 4 };
  await assert.rejects(store.write({ ...program, sizeBytes: 256_000_001 }, 0, bytes), /larger/);
  await assert.rejects(store.write(program, 0, bytes.toReversed()), /hash/);
  await store.write(program, 2, bytes.slice(2));
  assert.equal(store.receivedOf(program.sha256), 0);
  await store.write(program, 0, bytes.slice(0, 2));
  assert.equal(store.sizeOf(program.sha256), null);
  await store.write(program, 2, bytes.slice(2));
  assert.deepEqual(await store.read(program.sha256, 1, 9), bytes.slice(1));
});

Deno.test("two keys on one line are both pinned, refused in a statement, and unchanged on disk", () => {
  const [one, other] = [new Signer(), new Signer("-t", "ecdsa")].map(({ publicKey }) =>
    publicKey.trim()
  );
  const keys = new ReleaseKeys(Deno.makeTempDirSync());
  for (const first of [one, one.split(" ", 2).join(" ")]) {
    keys.pin(parseKeyList(first + other));
    assert.deepEqual([...keys.read().keys.values()], [first, other]);
  }
  assert.equal(parseKeyList(`# ${one}\n${other}`).keys.size, 1);
  assert.equal(parseStatement(`agent-release-keys 1\n${one}\n${other}`).keys.size, 2);
  const joined = `agent-release-keys 1\n${one} comment${other}`;
  assert.throws(() => parseStatement(joined), /must start on a new line/);
  Deno.writeTextFileSync(keys.path, joined);
  assert.equal(keys.read().keys.size, 1);
});

Deno.test("a checksum list in a different format is refused with the cause", () => {
  const [hash, name] = [hashOf("a"), "agent-0.7.0-linux-x86_64"];
  assert.throws(() => parseRelease(`SHA256 (${name}) = ${hash}\n`), /--tag/);
  assert.throws(() => parseRelease(`SHA2-256(${name})= ${hash}\n`), /openssl/);
  assert.throws(() => parseRelease(`${hash} ${name}\n`), /two spaces/);
  assert.throws(() => parseRelease(`${hash}  ${name} \r\n`), /whitespace after/);
});
