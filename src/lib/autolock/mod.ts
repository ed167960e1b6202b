/**
 * Encrypts a manager's secrets on disk, so that they can be read only with a key that a person keeps. Start with
 * `unlock_key.ts`.
 *
 * The unlock key is the private half of an X25519 pair. The cluster stores only the public half, the lock key. Any
 * manager can therefore lock its disk when it joins or returns, and no log or backup contains the unlock key.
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
