/**
 * Looks at the state directory before the agent acts on it. With the wrong `node.json` or `identity.pem`, a manager
 * would take itself for a worker, and delete its store.
 *
 * @module
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  decodeUtf8,
  FormatError,
  IpAddress,
  messageOf,
  parseSocketAddress,
} from "../../base/mod.ts";
import { formatMemberUri, PeerVerifier, pemToCertificates } from "../../lib/ca/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import { isThere, pathsOf } from "../files/mod.ts";
import type { NodeFiles } from "../ports.ts";
import { lostAttachmentsAdvice } from "../workloads/attachment_store.ts";
import {
  IDENTITY_FILE,
  IdentityStore,
  NODE_FILE,
  type NodeRecord,
  ROOTS_FILE,
} from "./identity.ts";

/** Mode bit of directories that all users share, such as /tmp. */
const STICKY = 0o1000;
const ADVICE =
  "Restore this host's own copy of the file. If you have none, save a copy of the state " +
  "directory, run `agent node rm` for this host on another manager, then run " +
  "`agent leave --force` and `agent join` here. If this is the only manager, keep the `store` " +
  "directory, and restore a backup on a fresh host";

/** Lets only root into the directory, which may have been there before the agent. */
export function protectDirectory({ stateDir }: Directories): void {
  if (((Deno.statSync(stateDir).mode ?? 0) & STICKY) === 0) Deno.chmodSync(stateDir, 0o700);
}

/** Whether this host is a member, or has run as one and lost its record. `agent init` must not replace its store. */
export function holdsMembership(directories: Directories): boolean {
  const has = (name: string) => isThere(`${directories.stateDir}/${name}`);
  return has(NODE_FILE) || (has(ROOTS_FILE) && isThere(pathsOf(directories).attachments));
}

/** @throws {NodeError} when the host is no member, or its record is damaged */
export function readCheckedRecord(directories: Directories, files: NodeFiles): NodeRecord {
  const identity = new IdentityStore(files);
  if (!holdsMembership(directories)) return identity.readRecord();
  return checkFile(directories, files, NODE_FILE, () => {
    const record = identity.readRecord();
    IpAddress.parse(record.vtepAddress);
    parseSocketAddress(record.controlAddress);
    for (const { address } of record.managers) parseSocketAddress(address);
    return record;
  });
}

/**
 * Checks that key, certificate and roots are whole, and those of this node. Dates and the signature do not count: with
 * its key, the node gets a new certificate.
 *
 * @throws {NodeError} `damaged`
 */
export function checkCredentials(
  directories: Directories,
  files: NodeFiles,
  { clusterId, nodeId: id }: NodeRecord,
): void {
  checkFile(directories, files, IDENTITY_FILE, (pem) => {
    const keyEnd = pem.indexOf("-----BEGIN CERTIFICATE-----");
    const [der] = keyEnd < 0 ? [] : pemToCertificates(pem.slice(keyEnd));
    if (der === undefined) throw new Error("it holds no certificate");
    const certificate = new X509Certificate(der);
    if (!certificate.checkPrivateKey(createPrivateKey(pem.slice(0, keyEnd)))) {
      throw new Error("its key does not match its certificate");
    }
    const own = (["manager", "worker"] as const).map((role) =>
      formatMemberUri({ clusterId, role, id })
    );
    if (own.some((uri) => certificate.subjectAltName?.includes(uri))) return;
    throw new Error(
      `it does not belong to node ${id}, the node in ${NODE_FILE}, so one of the two files is wrong`,
    );
  });
  checkFile(
    directories,
    files,
    ROOTS_FILE,
    (pem) => new PeerVerifier({ clusterId, roots: pemToCertificates(pem) }),
    "Copy this file from a different member",
  );
}

/**
 * Without its attachments, the agent would take all workloads off their networks.
 *
 * @throws {NodeError} `damaged`, when an agent has run here and the file is missing
 */
export function checkAttachments(directories: Directories, { managersAt }: NodeRecord): void {
  const { attachments: path } = pathsOf(directories);
  // Only a running agent writes `managersAt`, and it has made the file before.
  if (managersAt === undefined || isThere(path)) return;
  throw new NodeError(
    "damaged",
    `${path} is missing. Nothing was changed. ${lostAttachmentsAdvice(path)}`,
  );
}

function checkFile<Result>(
  { stateDir }: Directories,
  files: NodeFiles,
  name: string,
  check: (text: string) => Result,
  advice = ADVICE,
): Result {
  const bytes = files.read(name);
  try {
    if (bytes === null) throw new Error("it is missing");
    return check(decodeUtf8(bytes));
  } catch (cause) {
    if (cause instanceof FormatError) throw cause;
    const message = `Cannot use ${stateDir}/${name}: ${
      messageOf(cause)
    }. Nothing was changed. ${advice}`;
    throw new NodeError("damaged", message, { cause });
  }
}
