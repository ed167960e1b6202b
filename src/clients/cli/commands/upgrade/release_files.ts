/** The files that `agent upgrade` reads and writes. Other commands do not load this. */
import { existsSync } from "node:fs";
import { type Bytes, encodeHex, messageOf, plainBytes, sha256 } from "../../../../base/mod.ts";
import {
  type KeyList,
  MAX_PROGRAM_BYTES,
  parseKeyList,
  parseRelease,
  parseStatement,
  parseWithdrawal,
  ReleaseError,
  ReleaseKeys,
  signerOf,
} from "../../../../lib/releases/mod.ts";
import type { Directories, SignedText } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { poll } from "../../api/poll.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { readInputFile } from "../../input_file.ts";
import type { Ports } from "../../ports.ts";

/** Maximum size of a signed file. */
const MAX_SIGNED_BYTES = 16_384;
/** The size of a part of an upload. A line of 256 kbit/s carries it within the timeout of a request. */
const PART_BYTES = 98_304;

/** A program whose hash is that of its list. */
export interface ProgramFile {
  readonly name: string;
  readonly architecture: string;
  readonly sha256: string;
  readonly bytes: Bytes;
}

/** A file, exactly as it was signed, with the signature beside it. @throws {CommandError} */
function readSigned(path: string): SignedText {
  const read = (file: string): string =>
    new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(
      readUpTo(file, MAX_SIGNED_BYTES),
    );
  return about(path, () => {
    const text = read(path);
    if (!existsSync(`${path}.sig`)) {
      throw new ReleaseError(
        `The file is not signed. Run: ssh-keygen -Y sign -n agent -f KEY ${path}`,
      );
    }
    const signed = { text, signature: read(`${path}.sig`) };
    signerOf(signed);
    return signed;
  });
}

/** A signed key statement, and the fingerprints of its keys. @throws {CommandError} */
export function readStatement(
  path: string,
): { readonly statement: SignedText; readonly fingerprints: readonly string[] } {
  const statement = readSigned(path);
  const { keys } = about(path, () => parseStatement(statement.text));
  return { statement, fingerprints: [...keys.keys()] };
}

/** A signed withdrawal, and the version that it names. @throws {CommandError} */
export function readWithdrawal(
  path: string,
): { readonly statement: SignedText; readonly version: string } {
  const statement = readSigned(path);
  return { statement, version: about(path, () => parseWithdrawal(statement.text)).version };
}

/** The signed list of a directory, and those of its programs that are there. @throws {CommandError} */
export function readRelease(
  given: string,
): { readonly release: SignedText; readonly programs: readonly ProgramFile[] } {
  const directory = given.replace(/\/?(SHA256SUMS(\.sig)?)?$/, "") || ".";
  const list = `${directory}/SHA256SUMS`;
  const release = readSigned(list);
  const listed = [...about(list, () => parseRelease(release.text)).programs];
  const found = listed.filter(([, { name }]) => existsSync(`${directory}/${name}`));
  const programs = (found.length > 0 ? found : listed).map(([architecture, program]) => {
    const path = `${directory}/${program.name}`;
    return about(path, () => {
      const bytes = readUpTo(path, MAX_PROGRAM_BYTES);
      if (encodeHex(sha256(bytes)) === program.sha256) return { ...program, architecture, bytes };
      throw new ReleaseError("The file's hash does not match the signed checksum list");
    });
  });
  return { release, programs };
}

/** Gives the leader what it lacks of a program, also across an election. */
export async function upload(
  ports: Ports,
  agent: AgentClient,
  { name, sha256, bytes }: ProgramFile,
): Promise<void> {
  await poll(ports, `Uploading ${name}`, async (say) => {
    for (let [offset, length] = [0, 0];; length = PART_BYTES) {
      const data = bytes.subarray(offset, offset + length).toBase64();
      const { receivedBytes, isComplete } = await agent.uploadProgram(sha256, {
        sizeBytes: bytes.length,
        offset,
        data,
      });
      if (isComplete) return true;
      offset = Math.min(receivedBytes, bytes.length);
      say(`${25 * Math.floor(4 * offset / bytes.length)} %`);
    }
  });
}

/** The public keys in a file. @throws {CommandError} */
export function readKeys(ports: Ports, path: string): KeyList {
  const text = readInputFile(ports, "the release key", path);
  return about(path, () => {
    const list = parseKeyList(text);
    if (list.keys.size > 0) return list;
    throw new ReleaseError("The file contains no key");
  });
}

/** The keys of this host; null: root has never chosen. */
export function pinnedKeys({ stateDir }: Directories): KeyList | null {
  return new ReleaseKeys(stateDir).read();
}

/** Writes the keys of this host. No route can do that, so the agent's socket does not lead to them. */
export async function pinKeys({ stateDir, runDir }: Directories, list: KeyList): Promise<void> {
  about(stateDir, () => {
    Deno.mkdirSync(stateDir, { recursive: true, mode: 0o700 });
    new ReleaseKeys(stateDir).pin(list);
  });
  // An agent reads its keys when it starts, and when it is asked for its status.
  await new AgentClient(runDir).status().catch(() => {});
}

function readUpTo(path: string, maxBytes: number): Bytes {
  if (!existsSync(path)) throw new ReleaseError("No such file");
  if (Deno.statSync(path).size <= maxBytes) return Deno.readFileSync(path);
  throw new ReleaseError(`The file is larger than ${plainBytes(maxBytes)}`);
}

function about<Result>(path: string, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    throw new CommandError(EXIT_CODES.failed, `${path}: ${messageOf(cause)}`, { cause });
  }
}
