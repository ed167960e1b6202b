import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  type Bytes,
  decodeUtf8,
  encodeUtf8,
  type Id,
  isObject,
  requireFormat,
} from "../../base/mod.ts";
import {
  certificateToPem,
  parseMemberUri,
  pemToCertificates,
  signNextKey,
  spkiHashOf,
  type Trust,
  withLink,
} from "../../lib/ca/mod.ts";
import type { TlsIdentity } from "../../lib/tls/mod.ts";
import type { Incarnation, JoinRequest, Labels, ManagerRecord } from "../../model/mod.ts";
import { isDialable, isManagerList } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import { migrateRecord } from "../c7976cd/node_record.ts";
import type { NodeFiles } from "../ports.ts";

/** The file of the state directory with the node's record. */
export const NODE_FILE = "node.json";
/** The file with its key and certificate. */
export const IDENTITY_FILE = "tls/identity.pem";
/** The file with the roots that it trusts. */
export const ROOTS_FILE = "tls/roots.pem";
const KEY_LINKS_FILE = "tls/key_links.txt";
const PENDING_FILE = "tls/pending.json";

/** The interface on which an address of the node was last seen. A copy of the machine has a different MAC. */
export interface KnownInterface {
  /** The node's address. */
  readonly address: string;
  /** Its prefix length, in bits. */
  readonly prefixLength: number;
  /** Name of the interface. */
  readonly name: string;
  /** Its hardware address; tunnels have none. */
  readonly mac: string | null;
  /** Addresses that the interface has had beside this one. The node does not move to them by itself. */
  readonly others: readonly string[];
}

/** What a node knows of itself without a leader. */
export interface NodeRecord {
  /** Version of the format. */
  readonly v: 1;
  /** The cluster. */
  readonly clusterId: Id;
  /** The node. */
  readonly nodeId: Id;
  /** Role of the node. */
  readonly role: "manager" | "worker";
  /** `192.0.2.1:7443`. */
  readonly controlAddress: string;
  /** Underlay address of its VXLAN devices. */
  readonly vtepAddress: string;
  /** Where the two addresses are; absent before a leader has accepted this machine, empty on a known copy. */
  readonly interfaces?: readonly KnownInterface[];
  /** Interfaces that a host which roams has had its address on. */
  readonly earlierInterfaces?: readonly Pick<KnownInterface, "name" | "mac">[];
  /** Present when the addresses have changed since the join: some members may know only earlier ones. */
  readonly hasMoved?: true;
  /** The cluster's pool of addresses; absent: the default. */
  readonly addressPool?: string;
  /** The labels with which it joined. Absent on a founder, and on a host that joined with an earlier release. */
  readonly joinLabels?: Labels;
  /** Its site, as the leader has named it last; absent: `default`. */
  readonly site?: string;
  /** Present while the cluster has other sites, and this one no other member. */
  readonly isAloneInSite?: true;
  /** The public addresses with which it became a member; absent: none. */
  readonly firstPublicAddresses?: readonly string[];
  /** The managers that a leader or a person has named last. */
  readonly managers: readonly ManagerRecord[];
  /** The name or address that a person has given to `join` or `follow`. Absent if it is a manager's own address. */
  readonly givenAddress?: string;
  /** Revision of the state from which the leader named them; absent if a person or the join has named them. */
  readonly managersAt?: number;
  /** Present while a former manager may have the key of a trusted root. */
  readonly isRootExposed?: true;
  /** The hash of the key of the root for which that does not hold. */
  readonly unexposedRoot?: string;
  /** Incarnation of the newest projection that the node has taken; absent before the first one. */
  readonly incarnation?: Incarnation;
}

/** What the record of a new member keeps of its place. */
export function recordedPlace(
  { site, publicAddresses }: Pick<JoinRequest, "site" | "publicAddresses">,
): Pick<NodeRecord, "site" | "firstPublicAddresses"> {
  return {
    ...(site !== undefined && { site }),
    ...(publicAddresses !== undefined && { firstPublicAddresses: publicAddresses }),
  };
}

/** A new key and the request to certify it. */
export interface PendingKey {
  /** PKCS #8 in PEM. */
  readonly privateKey: string;
  /** PKCS #10 DER, base64url. */
  readonly csr: string;
}

/**
 * The node's record, key, certificate and roots on disk. Key and certificate are one file, so a crash in the
 * middle of a renewal leaves a matching pair.
 */
export class IdentityStore {
  readonly #files: NodeFiles;

  /** Uses the files of the state directory. */
  constructor(files: NodeFiles) {
    this.#files = files;
  }

  /** Whether this host is a member of a cluster. */
  exists(): boolean {
    return this.#files.read(NODE_FILE) !== null;
  }

  /**
   * The node's record.
   *
   * @throws {NodeError} when there is none, or it is damaged
   * @throws {FormatError} when it is newer or older
   */
  readRecord(): NodeRecord {
    const bytes = this.#files.read(NODE_FILE);
    if (bytes === null) {
      throw new NodeError(
        "not-a-member",
        "This host is not a member of a cluster. Run `agent init` or `agent join` first",
      );
    }
    const record = migrateRecord(parseJson(bytes));
    if (isObject(record)) requireFormat(NODE_FILE, record.v, 1);
    if (!isNodeRecord(record)) throw new NodeError("damaged", `${NODE_FILE} is damaged`);
    return record;
  }

  /** Durable when it returns. */
  writeRecord(record: NodeRecord): void {
    this.#files.write(NODE_FILE, encodeUtf8(JSON.stringify(record, null, 2) + "\n"));
  }

  /**
   * The node's key and certificate, and the roots that it trusts.
   *
   * @throws {NodeError} when a file is missing or damaged
   */
  readTls(): {
    readonly identity: TlsIdentity;
    readonly trust: Trust;
    readonly certificate: Bytes;
    /** Role that the certificate grants. */
    readonly role: NodeRecord["role"];
  } {
    const pem = decodeUtf8(this.#need(IDENTITY_FILE));
    const keyEnd = pem.indexOf("-----BEGIN CERTIFICATE-----");
    const certificatePem = pem.slice(keyEnd);
    const [certificate] = keyEnd < 0 ? [] : pemToCertificates(certificatePem);
    if (certificate === undefined) {
      throw new NodeError("damaged", `${IDENTITY_FILE} holds no certificate`);
    }
    return {
      identity: { privateKeyPem: pem.slice(0, keyEnd), certificatePem },
      trust: {
        clusterId: this.readRecord().clusterId,
        roots: pemToCertificates(decodeUtf8(this.#need(ROOTS_FILE))),
      },
      certificate,
      role: roleOf(certificate),
    };
  }

  /**
   * Durable when it returns.
   *
   * @throws {NodeError} when the certificate is not for this key: then the old pair stays
   */
  writeTls(privateKeyPem: string, certificate: Bytes, roots: readonly Bytes[]): void {
    if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKeyPem))) {
      throw new NodeError("damaged", "The certificate in the response is for a different key");
    }
    this.writeRoots(roots);
    if (this.exists()) this.#signNextKey(certificate);
    this.#files.write(IDENTITY_FILE, encodeUtf8(privateKeyPem + certificateToPem(certificate)));
    this.removePending();
  }

  /** The links from this node's earlier keys to its present one, oldest first. */
  readKeyLinks(): readonly string[] {
    const text = new TextDecoder().decode(this.#files.read(KEY_LINKS_FILE) ?? new Uint8Array());
    return text.split("\n").filter((link) => link !== "");
  }

  /** Replaces the trusted roots. Durable when it returns. */
  writeRoots(roots: readonly Uint8Array[]): void {
    this.#files.write(ROOTS_FILE, encodeUtf8(roots.map(certificateToPem).join("")));
  }

  /**
   * The key whose certificate was requested but has not arrived yet, if any. The next request uses the same
   * key: the leader keeps the last two keys of a node, and a lost answer must not push out the one in use.
   */
  readPending(): PendingKey | null {
    const bytes = this.#files.read(PENDING_FILE);
    const pending = bytes === null ? null : parseJson(bytes);
    return isPendingKey(pending) ? pending : null;
  }

  /** Durable when it returns. */
  writePending(pending: PendingKey): void {
    this.#files.write(PENDING_FILE, encodeUtf8(JSON.stringify(pending)));
  }

  /** The next request uses a new key. */
  removePending(): void {
    this.#files.remove(PENDING_FILE);
  }

  /** Deletes the membership. The record goes first, because its existence makes this host a member. */
  clear(): void {
    for (const name of [NODE_FILE, IDENTITY_FILE, ROOTS_FILE, KEY_LINKS_FILE, PENDING_FILE]) {
      this.#files.remove(name);
    }
  }

  /** Workers sign, too: a promoted host is first on record with the key that it had as a worker. */
  #signNextKey(certificate: Bytes): void {
    const link = signNextKey(this.readTls().identity.privateKeyPem, spkiHashOf(certificate));
    const links = withLink(this.readKeyLinks(), link);
    this.#files.write(KEY_LINKS_FILE, encodeUtf8(links.join("\n") + "\n"));
  }

  #need(name: string): Bytes {
    const bytes = this.#files.read(name);
    if (bytes === null) {
      throw new NodeError("damaged", `${name} is missing from the state directory`);
    }
    return bytes;
  }
}

/** @throws {NodeError} when it is not a node's certificate */
function roleOf(certificate: Bytes): NodeRecord["role"] {
  const names = new X509Certificate(certificate).subjectAltName?.split(", ") ?? [];
  const [uri] = names.filter((name) => name.startsWith("URI:"));
  const role = uri === undefined ? undefined : parseMemberUri(uri.slice("URI:".length))?.role;
  if (role === "manager" || role === "worker") return role;
  throw new NodeError("damaged", `The certificate in ${IDENTITY_FILE} is not a node certificate`);
}

/** Undefined when the bytes are not JSON. */
function parseJson(bytes: Bytes): unknown {
  try {
    return JSON.parse(decodeUtf8(bytes));
  } catch {
    return undefined;
  }
}

function isPendingKey(value: unknown): value is PendingKey {
  return isObject(value) && typeof value.privateKey === "string" && typeof value.csr === "string";
}

function isNodeRecord(value: unknown): value is NodeRecord {
  if (value === null || typeof value !== "object") return false;
  const record = value as Partial<Record<keyof NodeRecord, unknown>>;
  return record.v === 1 && typeof record.clusterId === "string" &&
    typeof record.nodeId === "string" && (record.role === "manager" || record.role === "worker") &&
    typeof record.controlAddress === "string" && typeof record.vtepAddress === "string" &&
    isManagerList(record.managers) && Array.isArray(record.interfaces ?? []) &&
    (record.givenAddress === undefined || isDialable(record.givenAddress)) &&
    Array.isArray(record.earlierInterfaces ?? []) &&
    (record.managersAt === undefined || Number.isSafeInteger(record.managersAt)) &&
    (record.incarnation === undefined || isIncarnation(record.incarnation));
}

/** Whether a value from outside is an incarnation. */
export function isIncarnation(value: unknown): value is Incarnation {
  if (value === null || typeof value !== "object") return false;
  const { generation, id } = value as Partial<Record<keyof Incarnation, unknown>>;
  return Number.isSafeInteger(generation) && Number(generation) >= 0 && typeof id === "string";
}
