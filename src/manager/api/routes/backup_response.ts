import { type Bytes, encodeBase64url, encodeUtf8, inParts } from "../../../base/mod.ts";
import type { Backup } from "../../../model/mod.ts";
import type { BackupView } from "../../../protocol/schema/mod.ts";
import { formatTime } from "../../../protocol/schema/parts.ts";

/** How much of the file is encoded in one turn. A multiple of 3, so that the parts join to one base64 text. */
const PART_BYTES = 3 * 128 * 1024;

/** A {@linkcode BackupView} that is encoded while it is sent: the file may have tens of megabytes. */
export function backupResponse(backup: Backup): Response {
  const headers = { "cache-control": "no-store", "content-type": "application/json" };
  return new Response(ReadableStream.from(encodeView(backup)), { headers });
}

async function* encodeView(backup: Backup): AsyncGenerator<Bytes> {
  const { key, clusterId, revision, writtenAtMs, file } = backup;
  const writtenAt = formatTime(writtenAtMs);
  const about: Omit<BackupView, "file"> = { key, clusterId, revision, writtenAt };
  yield encodeUtf8(`${JSON.stringify(about).slice(0, -1)},"file":"`);
  const pause = () => new Promise<void>((resolve) => setTimeout(resolve, 0));
  for await (const part of inParts(file, { partBytes: PART_BYTES, pause })) {
    yield encodeUtf8(encodeBase64url(part));
  }
  yield encodeUtf8('"}\n');
}
