/**
 * Autolock: a manager's secrets on its disk open only with a key that a person keeps.
 *
 * The unlock key is the private half of an X25519 pair. The cluster has only the public half, the lock key. So any
 * manager can lock its disk, whenever it comes back or joins, and no log or backup has the unlock key.
 *
 * ```ts
 * import type { Random } from "../../base/mod.ts";
 * import { LockableFiles, newUnlockKey, type PlainFiles } from "./mod.ts";
 *
 * declare const [disk, random]: [PlainFiles, Random];
 * const { text, lockKey } = newUnlockKey(random);
 * new LockableFiles(disk, random).follow({ lockKey, revision: 7 });
 *
 * const afterRestart = new LockableFiles(disk, random);
 * afterRestart.unlock(text);
 * afterRestart.read("tls/identity.pem");
 * ```
 *
 * @module
 */
export { AUTOLOCK_FILE, LockableFiles, type PlainFiles } from "./lockable_files.ts";
export { AutolockError, keyIdOf, newUnlockKey } from "./unlock_key.ts";
