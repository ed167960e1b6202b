/**
 * Verifies signed releases. It covers OpenSSH signatures, a release's list of programs, a host's release keys, and the
 * programs stored on disk. A host acts only on what {@linkcode ReleaseKeys.verify} has accepted. Start with
 * `release_keys.ts`.
 *
 * ```ts
 * import { parseRelease } from "./mod.ts";
 *
 * parseRelease(`${"0".repeat(64)}  agent-0.7.0-linux-x86_64\n`).version; // "0.7.0"
 * ```
 *
 * @module
 */
export { hashOfFile, MAX_PART_BYTES, MAX_PROGRAM_BYTES, ProgramStore } from "./program_store.ts";
export { parseRelease, type Release } from "./release.ts";
export { ReleaseError } from "./release_error.ts";
export { type KeyList, parseKeyList, parseStatement, ReleaseKeys } from "./release_keys.ts";
export { touchOwnRuntime } from "./runtimes.ts";
export { signerOf } from "./ssh_signature.ts";
export { fitsWindow, requireWindow } from "./window.ts";
export { parseWithdrawal } from "./withdrawal.ts";
