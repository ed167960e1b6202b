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

/** Reads public keys, or a statement. @throws {ReleaseError} with the number of the line */
export function parseKeyList(text: string): KeyList {
  if (text.includes("PRIVATE KEY")) {
    throw new ReleaseError("This is a private key, which belongs on no host: give its .pub file");
  }
  let number = 0;
  const keys = new Map<string, string>();
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    const [first = "", second = ""] = line.trim().split(/\s+/);
    if (first === "" || first.startsWith("#")) continue;
    if (first === HEADING && number + keys.size === 0 && /^\d{1,12}$/.test(second)) {
      number = Number(second);
    } else if (second.startsWith("AAAA")) keys.set(fingerprintOfKey(second), line.trim());
    else throw new ReleaseError(`Line ${at + 1} is no public key such as "ssh-ed25519 AAAA…"`);
  }
  if (keys.size > MAX_KEYS) throw new ReleaseError(`A host has at most ${MAX_KEYS} release keys`);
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
      return parseKeyList(Deno.readTextFileSync(this.path));
    } catch (cause) {
      if (cause instanceof Deno.errors.NotFound) return null;
      throw new ReleaseError(`Cannot read ${this.path}, so remove it: ${messageOf(cause)}`, {
        cause,
      });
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
    throw new ReleaseError(`The key ${signer} is no release key of this host`);
  }

  /** Takes the keys of a statement that a pinned key has signed. @throws {ReleaseError} */
  follow(statement: SignedText): void {
    const next = parseKeyList(this.verify(statement));
    if (next.number > (this.read()?.number ?? 0)) return this.pin(next);
    throw new ReleaseError(`The statement ${next.number} is not newer than the keys of this host`);
  }
}
