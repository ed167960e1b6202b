import { encodeUtf8, messageOf } from "../../base/mod.ts";
import type { SignedText } from "../../model/mod.ts";
import { writeFileDurably } from "../sys/mod.ts";
import { ReleaseError } from "./release_error.ts";
import { fingerprintOfKey, signerOf } from "./ssh_signature.ts";

/** Public keys, one on each line. After the line `agent-release-keys NUMBER` they are a statement. */
export interface KeyList {
  /** 0: it is no statement. */
  readonly number: number;
  /** The line of each key, by its fingerprint. */
  readonly keys: ReadonlyMap<string, string>;
}

const HEADING = "agent-release-keys";
/** Maximum number of keys of a host. */
const MAX_KEYS = 8;
/** The start of a public key: its type, and the first characters of its base64. */
const KEY_START =
  /(?:sk-)?(?:ssh-(?:ed25519|rsa|dss)|ecdsa-sha2-nistp\d+)(?:@openssh\.com)?[ \t]+AAAA/g;

/** Reads a user's public keys, including those that `cat` has joined on one line. @throws {ReleaseError} */
export function parseKeyList(text: string): KeyList {
  return parseLines(text, (line) => line.replaceAll(KEY_START, "\n$&").trim().split("\n"));
}

/** Reads a new statement. @throws {ReleaseError} if hosts would miss one of its keys */
export function parseStatement(text: string): KeyList {
  const list = parseLines(text);
  if (list.keys.size === parseKeyList(text).keys.size) return list;
  throw new ReleaseError(
    "Each key must start on a new line. Add the missing line break, and sign the file again",
  );
}

/** By default a line has one entry, so that stored and signed lists mean the same to every release. */
function parseLines(text: string, entriesOf = (line: string): string[] => [line]): KeyList {
  if (text.includes("PRIVATE KEY")) {
    throw new ReleaseError(
      "This is a private key, which must not be stored on a host. Use its .pub file instead",
    );
  }
  let number = 0;
  const keys = new Map<string, string>();
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    for (const entry of entriesOf(line)) {
      const [first = "", second = ""] = entry.trim().split(/\s+/);
      if (first === HEADING && number + keys.size === 0 && /^\d{1,12}$/.test(second)) {
        number = Number(second);
      } else if (second.startsWith("AAAA")) keys.set(fingerprintOfKey(second), entry.trim());
      else throw new ReleaseError(`Line ${at + 1} is not a public key such as "ssh-ed25519 AAAA…"`);
    }
  }
  if (keys.size > MAX_KEYS) {
    throw new ReleaseError(`A host can have at most ${MAX_KEYS} release keys`);
  }
  return { number, keys };
}

/** The keys that root on this host has pinned. Each call reads their file, because commands write it, too. */
export class ReleaseKeys {
  /** The file. */
  readonly path: string;

  /** The keys of the agent with this state directory. */
  constructor(stateDir: string) {
    this.path = `${stateDir}/release-keys`;
  }

  /** Null: root has never chosen. @throws {ReleaseError} when the file is damaged */
  read(): KeyList | null {
    try {
      return parseLines(Deno.readTextFileSync(this.path));
    } catch (cause) {
      if (cause instanceof Deno.errors.NotFound) return null;
      throw new ReleaseError(
        `Cannot read ${this.path}. Remove the file. Details: ${messageOf(cause)}`,
        {
          cause,
        },
      );
    }
  }

  /** Replaces the keys. Plain keys keep the number, so that a leader cannot replay an earlier statement. */
  pin({ number, keys }: KeyList): void {
    const lines = [`${HEADING} ${number || (this.read()?.number ?? 0)}`, ...keys.values(), ""];
    writeFileDurably(this.path, encodeUtf8(lines.join("\n")), 0o600);
  }

  /** The text, if a pinned key has signed it. @throws {ReleaseError} */
  verify(signed: SignedText): string {
    const signer = signerOf(signed);
    if (this.read()?.keys.has(signer)) return signed.text;
    throw new ReleaseError(`The key ${signer} is not one of this host's release keys`);
  }

  /** Takes the keys of a statement that a pinned key has signed. @throws {ReleaseError} */
  follow(statement: SignedText): void {
    const next = parseLines(this.verify(statement));
    if (next.number > (this.read()?.number ?? 0)) return this.pin(next);
    throw new ReleaseError(`Key statement ${next.number} is not newer than this host's keys`);
  }
}
