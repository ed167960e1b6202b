import { setTimeout } from "node:timers/promises";
import {
  type Bytes,
  canonicalJson,
  concatBytes,
  encodeFrame,
  encodeHex,
  encodeUtf8,
  FormatError,
  type Frame,
  FrameDecoder,
  FrameError,
  inParts,
  inTurns,
  type JsonObject,
  type Random,
  SecretBytes,
  sha256,
} from "../../../base/mod.ts";
import type { Backup } from "../../../model/mod.ts";
import {
  captureSnapshot,
  type ClusterState,
  decodeSnapshot,
  isSnapshotInLines,
} from "../../state/mod.ts";
import { Sealer, UnsealError } from "../../store/mod.ts";
import { BackupError } from "./backup_error.ts";
import { formatRecoveryKey, recoveryKeyCheck } from "./recovery_key.ts";

const FORMAT = "agent-backup";
const VERSION = 1;
/** Maximum size of a part before it is sealed: after that it must still fit into a frame. */
const PART_BYTES = 256 * 1024;
const KEY_BYTES = 32;

/** Kinds of frames in a backup: one head, then the parts in order. */
const BackupFrame = { head: 1, part: 2 } as const;

/**
 * Seals the state, as it is at the call, under a new key. It works in short turns. The file consists of frames:
 *
 * | kind | header | body |
 * |---|---|---|
 * | 1, head | `format`, `v`, `clusterId`, `revision`, `writtenAtMs`, `keyCheck`, `parts` | none |
 * | 2, part | `part`, counted from 0 | a part of the snapshot, sealed |
 *
 * The head is not encrypted. Each part is sealed for its place and for this head. So a file with a
 * changed head, or with parts that are missing, swapped or cut off, does not open.
 */
export async function makeBackup(state: ClusterState, random: Random): Promise<Backup> {
  const { clusterId, revision, timeMs: writtenAtMs } = state;
  const secret = random.bytes(KEY_BYTES);
  const key = new SecretBytes(secret);
  const turns = { partBytes: PART_BYTES, perTurn: 1, pause: () => setTimeout(0) };
  const parts = await Array.fromAsync(inParts(captureSnapshot(state), turns));
  const head: JsonObject = {
    format: FORMAT,
    v: VERSION,
    clusterId,
    revision,
    writtenAtMs,
    keyCheck: recoveryKeyCheck(key),
    parts: parts.length,
  };
  const sealer = new Sealer(secret, random);
  const frames = [encodeFrame({ kind: BackupFrame.head, header: head, body: new Uint8Array() })];
  await inTurns(parts.entries(), turns, ([part, plain]) => {
    const body = sealer.seal(plain, placeOf(head, part));
    frames.push(encodeFrame({ kind: BackupFrame.part, header: { part }, body }));
  });
  return { key: formatRecoveryKey(key), file: frames, clusterId, revision, writtenAtMs };
}

/**
 * Reads the state in a backup.
 *
 * @throws {BackupError} when the file is not a complete backup, or the key is of a different one
 * @throws {StateDecodeError} when a later version of agent has made it
 */
export async function openBackup(
  bytes: Uint8Array,
  key: SecretBytes,
  random: Random,
): Promise<ClusterState> {
  const snapshot = unsealBackup(bytes, key, random);
  if (isSnapshotInLines(snapshot)) return decodeSnapshot(snapshot);
  return decodeSnapshot((await import("../../c7976cd/mod.ts")).migrateSnapshot(snapshot));
}

/** The snapshot in a backup. @throws {BackupError} as {@linkcode openBackup} */
export function unsealBackup(bytes: Uint8Array, key: SecretBytes, random: Random): Bytes {
  const [head, ...parts] = framesOf(bytes);
  const header = head?.kind === BackupFrame.head ? head.header : {};
  if (header.format !== FORMAT) {
    throw new BackupError("not-a-backup", "The file is not a cluster backup");
  }
  if (typeof header.v !== "number") throw damaged("its header has no version");
  if (header.v !== VERSION) {
    const { message } = new FormatError("The backup", header.v, VERSION);
    throw new BackupError("unknown-version", message);
  }
  if (header.keyCheck !== recoveryKeyCheck(key)) {
    throw new BackupError(
      "wrong-key",
      `The recovery key is for a different backup: the one for this file ends in ${header.keyCheck}`,
    );
  }
  const isWhole = parts.length === header.parts &&
    parts.every(({ kind, header: { part } }, place) => kind === BackupFrame.part && part === place);
  if (!isWhole) throw damaged(`only ${parts.length} of its ${header.parts} parts are present`);
  const sealer = new Sealer(key.reveal(), random);
  try {
    const opened = parts.map(({ body }, part) => sealer.open(body, placeOf(header, part)));
    return concatBytes(...opened);
  } catch (error) {
    if (!(error instanceof UnsealError)) throw error;
    throw damaged("one of its parts is corrupt");
  }
}

function framesOf(bytes: Uint8Array): readonly Frame[] {
  const decoder = new FrameDecoder();
  let frames: readonly Frame[];
  try {
    frames = decoder.push(bytes);
  } catch (error) {
    if (!(error instanceof FrameError)) throw error;
    const beginning = String.fromCharCode(...bytes.subarray(0, 256));
    if (beginning.includes(FORMAT)) throw damaged(error.message);
    frames = [];
  }
  // A backup that is cut off within its first frame looks like any other file.
  if (frames.length === 0) {
    throw new BackupError(
      "not-a-backup",
      `The file (${bytes.length} bytes) is not a cluster backup, or is truncated`,
    );
  }
  if (decoder.pendingBytes > 0) throw damaged("it ends in the middle of a part");
  return frames;
}

/** Binds a sealed part to its place and to the head. */
function placeOf(head: JsonObject, part: number): Bytes {
  return encodeUtf8(`backup/${encodeHex(sha256(encodeUtf8(canonicalJson(head))))}/${part}`);
}

function damaged(why: string): BackupError {
  return new BackupError(
    "damaged",
    `The backup is damaged or truncated (${why}). Use a different one`,
  );
}
