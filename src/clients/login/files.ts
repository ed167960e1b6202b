import {
  encodeUtf8,
  FormatError,
  type Id,
  messageOf,
  parseSocketAddress,
  present,
  requireFormat,
} from "../../base/mod.ts";
import {
  certificateToPem,
  clusterIdOfRoot,
  pemToCertificates,
  pemToPrivateKey,
  type Trust,
} from "../../lib/ca/mod.ts";
import { lockFile, writeFileDurably } from "../../lib/sys/mod.ts";
import type { TlsIdentity } from "../../lib/tls/mod.ts";
import type { ManagerRecord } from "../../model/mod.ts";
import { isDialable, isManagerList } from "../../protocol/mod.ts";
import { LoginError } from "./login_error.ts";

/** A directory with this file has a login. It is written last. */
export const RECORD_FILE = "login.json";

/** What an operator's machine keeps of one cluster. The PEM files also serve curl and Prometheus. */
export interface Login {
  /** `key.pem` and `certificate.pem`. */
  readonly identity: TlsIdentity;
  /** `roots.pem`. */
  readonly trust: Trust;
  /** The request for this key, base64url. Each renewal sends it again. */
  readonly csr: string;
  /** IP address and port that is asked first. */
  readonly leader: string;
  /** The manager that has answered there. It may have other addresses, which work where this machine is now. */
  readonly leaderId?: Id | undefined;
  /** The name or address that a person has given. Absent if it is a manager's own address. */
  readonly givenAddress?: string | undefined;
  /** As that leader has named them. Empty: a person has given the address, and vouches for it. */
  readonly managers: readonly ManagerRecord[];
  /** By this machine's clock, ms since 1970. */
  readonly renewedAtMs: number;
}

/** @throws {LoginError} when a file is missing or damaged */
export function readLogin(directory: string): Login {
  const read = (name: string) => Deno.readTextFileSync(`${directory}/${name}`);
  try {
    const { v, csr, leader, leaderId, givenAddress, managers, renewedAtMs } = JSON.parse(
      read(RECORD_FILE),
    );
    requireFormat(`The login in ${directory}`, v, 1);
    if (!isManagerList(managers)) throw new SyntaxError(`${RECORD_FILE} lists no managers`);
    const roots = pemToCertificates(read("roots.pem"));
    const identity = { privateKeyPem: read("key.pem"), certificatePem: read("certificate.pem") };
    pemToPrivateKey(identity.privateKeyPem);
    pemToCertificates(identity.certificatePem);
    return {
      identity,
      trust: { clusterId: clusterIdOfRoot(present(roots[0], "a root")), roots },
      csr: String(csr),
      leader: parseSocketAddress(String(leader)).address,
      ...(typeof leaderId === "string" && { leaderId }),
      ...(isDialable(givenAddress) && { givenAddress }),
      managers,
      renewedAtMs: Number(renewedAtMs),
    };
  } catch (cause) {
    if (cause instanceof FormatError) throw new LoginError("failed", cause.message);
    throw new LoginError(
      "failed",
      `The login in ${directory} cannot be read (${messageOf(cause)}). ` +
        "Restore it from a backup, or move the directory aside and log in with a new token",
    );
  }
}

/** Durable when it returns. @throws when the directory cannot be written, or a different command writes it now */
export function writeLogin(directory: string, { identity, trust, ...record }: Login): void {
  const answer = lockFile(`${directory}/lock`);
  if (answer.kind === "held") {
    throw new LoginError("unavailable", `Another command is writing to ${directory}`);
  }
  const write = (name: string, text: string) =>
    writeFileDurably(`${directory}/${name}`, encodeUtf8(text), 0o600);
  try {
    write("key.pem", identity.privateKeyPem);
    write("certificate.pem", identity.certificatePem);
    write("roots.pem", trust.roots.map(certificateToPem).join(""));
    write(RECORD_FILE, `${JSON.stringify(record, null, 2)}\n`);
  } finally {
    answer.lock.release();
  }
}
