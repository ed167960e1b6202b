/**
 * One file, which is replaced atomically, says where the secrets are. So a kill at any moment leaves one whole set.
 *
 * To lock:
 * 1. Write that file, with all secrets sealed in it, and with a new data key.
 * 2. Only then let the store seal with the new data key. The old one may survive in free blocks and in copies.
 * 3. Overwrite and remove the plain files. Each start repeats this.
 *
 * To stop locking:
 * 1. Write the plain files.
 * 2. Write that file without secrets.
 *
 * The kept projection changes often, and a host can do without it. So it is sealed in a file of its own.
 */
import {
  type Bytes,
  concatBytes,
  decodeBase64url,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  FormatError,
  present,
  type Random,
  requireFormat,
} from "../../base/mod.ts";
import type { Autolock } from "../../model/mod.ts";
import { AutolockError, keyIdOf, openWith, sealTo } from "./unlock_key.ts";

/** The file of the state directory with the setting that this disk follows, and with the sealed secrets. */
export const AUTOLOCK_FILE = "autolock.json";
const DATA_KEYS = "store/data.key";
const SECRET_FILES: readonly string[] = [DATA_KEYS, "tls/identity.pem", "tls/pending.json"];
/** Each is sealed by itself, because they change often. A base without its edits is not used, so it comes last. */
const PROJECTION_FILES: readonly string[] = ["projection.json.edits", "projection.json"];
const NEVER_SET: Autolock = { lockKey: null, revision: 0 };

/** The files of a state directory, as they are on the disk. */
export interface PlainFiles {
  /** Null when there is none. */
  read(name: string): Bytes | null;
  /** Replaces the file atomically; durable when it returns. */
  write(name: string, bytes: Uint8Array): void;
  /** Does nothing if the file does not exist. */
  remove(name: string): void;
  /** Overwrites the file, and then removes it. Does nothing if it does not exist. */
  wipe(name: string): void;
}

type Secrets = ReadonlyMap<string, Bytes>;

/** The files of a state directory. With autolock, those with private keys are in memory, and sealed on the disk. */
export class LockableFiles {
  readonly #disk: PlainFiles;
  readonly #random: Random;
  #setting: Autolock;
  /** Null without autolock, and until it is unlocked. */
  #secrets: Secrets | null = null;
  /** The contents of the sealed files of the projection. */
  readonly #projection = new Map<string, Bytes>();

  /** The caller holds the lock of the directory. @throws {AutolockError} when the file is damaged */
  constructor(disk: PlainFiles, random: Random) {
    this.#disk = disk;
    this.#random = random;
    this.#setting = this.#readFile().setting;
    if (this.#setting.lockKey !== null) this.#wipePlain();
  }

  /** The id of the unlock key for which it waits; null when all files can be read. */
  get neededKeyId(): string | null {
    const { lockKey } = this.#setting;
    return lockKey !== null && this.#secrets === null ? keyIdOf(lockKey) : null;
  }

  /** Whether the next start of the agent needs the unlock key. */
  get isLockable(): boolean {
    return this.#setting.lockKey !== null;
  }

  /** Revision of the setting that this disk follows; 0: none. */
  get revision(): number {
    return this.#setting.revision;
  }

  /** The store's data keys, newest first; null while they are in the store's own file. */
  readonly lockedKeys: () => Bytes | null = () =>
    this.#secretsWith(DATA_KEYS)?.get(DATA_KEYS) ?? null;

  /** Opens the secrets. The key is not kept. @throws {AutolockError} then nothing has changed */
  unlock(unlockKey: string): void {
    const { setting: { lockKey }, sealed } = this.#readFile();
    if (lockKey === null) return;
    const plain = openWith(unlockKey, lockKey, sealed);
    if (plain === null) throw damaged();
    const entries: [string, string][] = JSON.parse(decodeUtf8(plain));
    this.#secrets = new Map(entries.map(([name, text]) => [name, decodeBase64url(text)]));
    for (const name of PROJECTION_FILES) {
      const file = this.#disk.read(sealedOf(name));
      const content = file && openWith(unlockKey, lockKey, file);
      if (content !== null) this.#projection.set(name, content);
    }
  }

  /**
   * Makes the disk as the cluster wants it; returns whether that was a change. It ignores an earlier setting: after
   * a kill, a manager begins with an earlier state.
   */
  follow(wanted: Autolock): boolean {
    if (wanted.revision <= this.#setting.revision) return false;
    if (wanted.lockKey === null) {
      this.#stopLocking(wanted);
      return true;
    }
    const secrets = new Map<string, Bytes>();
    for (const name of SECRET_FILES) {
      const bytes = this.read(name);
      if (bytes !== null) secrets.set(name, bytes);
    }
    secrets.set(
      DATA_KEYS,
      concatBytes(this.#random.bytes(32), present(secrets.get(DATA_KEYS), "the data key")),
    );
    this.#moveProjection(() => {
      this.#save(wanted, secrets);
      this.#wipePlain();
    });
    return true;
  }

  /** This host has no store any longer: drops the data keys, and stops locking. */
  forgetStore(): void {
    if (this.#setting.revision === 0) return;
    this.remove(DATA_KEYS);
    this.#stopLocking(NEVER_SET);
  }

  /** The file's bytes, or null when there is none. */
  read(name: string): Bytes | null {
    if (PROJECTION_FILES.includes(name) && this.#setting.lockKey !== null) {
      return this.#projection.get(name) ?? null;
    }
    const secrets = this.#secretsWith(name);
    return secrets === null ? this.#disk.read(name) : secrets.get(name) ?? null;
  }

  /** Replaces the file; durable when it returns. */
  write(name: string, bytes: Uint8Array): void {
    const { lockKey } = this.#setting;
    if (PROJECTION_FILES.includes(name) && lockKey !== null) {
      this.#disk.write(sealedOf(name), sealTo(lockKey, bytes, this.#random));
      this.#projection.set(name, new Uint8Array(bytes));
      return;
    }
    const secrets = this.#secretsWith(name);
    if (secrets === null) this.#disk.write(name, bytes);
    else this.#save(this.#setting, new Map(secrets).set(name, new Uint8Array(bytes)));
  }

  /** Does nothing if the file does not exist. */
  remove(name: string): void {
    if (PROJECTION_FILES.includes(name)) this.#removeSealed(name);
    const secrets = this.#secretsWith(name);
    if (secrets === null) this.#disk.remove(name);
    else this.#save(this.#setting, new Map([...secrets].filter(([other]) => other !== name)));
  }

  /** Null if this file is a plain one. */
  #secretsWith(name: string): Secrets | null {
    if (this.#setting.lockKey === null || !SECRET_FILES.includes(name)) return null;
    return present(this.#secrets, "the secrets of an unlocked disk");
  }

  #stopLocking(setting: Autolock): void {
    for (const [name, bytes] of this.#secretsWith(DATA_KEYS) ?? []) this.#disk.write(name, bytes);
    this.#moveProjection(() => this.#save(setting, null));
  }

  /** Keeps the projection through a change of the setting. After a kill or a failure, there is none. */
  #moveProjection(change: () => void): void {
    const contents = PROJECTION_FILES.map((name) => [name, this.read(name)] as const);
    for (const name of PROJECTION_FILES) this.#removeSealed(name);
    change();
    try {
      for (const [name, bytes] of contents) if (bytes !== null) this.write(name, bytes);
    } catch {
      // The host writes it again with the next change of its networks.
    }
  }

  #removeSealed(name: string): void {
    this.#projection.delete(name);
    if (this.#disk.read(sealedOf(name)) !== null) this.#disk.remove(sealedOf(name));
  }

  #save(setting: Autolock, secrets: Secrets | null): void {
    const { lockKey } = setting;
    const plain = JSON.stringify(
      [...secrets ?? []].map(([name, bytes]) => [name, encodeBase64url(bytes)]),
    );
    const sealed = lockKey === null
      ? ""
      : encodeBase64url(sealTo(lockKey, encodeUtf8(plain), this.#random));
    this.#disk.write(AUTOLOCK_FILE, encodeUtf8(`${JSON.stringify({ ...setting, sealed })}\n`));
    this.#setting = setting;
    this.#secrets = secrets;
  }

  #wipePlain(): void {
    for (const name of [...SECRET_FILES, ...PROJECTION_FILES]) this.#disk.wipe(name);
  }

  #readFile(): { readonly setting: Autolock; readonly sealed: Bytes } {
    const bytes = this.#disk.read(AUTOLOCK_FILE);
    if (bytes === null) return { setting: NEVER_SET, sealed: new Uint8Array() };
    try {
      const { v, lockKey, revision, sealed } = JSON.parse(decodeUtf8(bytes));
      requireFormat(AUTOLOCK_FILE, v, 1);
      if (
        Number.isSafeInteger(revision) &&
        (lockKey === null || decodeBase64url(lockKey).length === 32)
      ) {
        return { setting: { lockKey, revision }, sealed: decodeBase64url(sealed) };
      }
    } catch (error) {
      if (error instanceof FormatError) throw error;
    }
    throw damaged();
  }
}

function sealedOf(name: string): string {
  return `${name}.sealed`;
}

function damaged(): AutolockError {
  return new AutolockError(
    `${AUTOLOCK_FILE} in the state directory is damaged. Restore it from a good copy. If ` +
      "you have none, save a copy of the directory, then remove this manager from the cluster " +
      "and join again. If it is the only manager, restore a backup instead",
  );
}
