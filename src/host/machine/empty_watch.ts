import { type Cancel, shortageOf } from "../../base/mod.ts";
import {
  type NetworkNamespace,
  openNamespaceOfPid,
  pidsInNamespace,
  sameNamespace,
  SyscallError,
  type Watcher,
} from "../../lib/sys/mod.ts";

const RETRY_MS = 1_000;

/**
 * Waits until no process is left in a namespace. The kernel reports the end of a process, but not that a
 * namespace is empty. So this waits for one process, then looks for the next.
 */
export class EmptyWatch {
  readonly #watcher: Watcher;
  readonly #namespace: NetworkNamespace;
  readonly #callback: () => void;
  #cancelWatch: Cancel = () => {};
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Takes over `namespace`. Calls `callback` once, from the event loop. */
  constructor(watcher: Watcher, namespace: NetworkNamespace, callback: () => void) {
    this.#watcher = watcher;
    this.#namespace = namespace;
    this.#callback = callback;
    this.#lookIn(0);
  }

  /** Stops waiting. */
  cancel(): void {
    clearTimeout(this.#timer);
    this.#cancelWatch();
    this.#namespace.close();
  }

  #lookIn(delayMs: number): void {
    this.#timer = setTimeout(() => this.#look(), delayMs);
  }

  #look(): void {
    try {
      const [pid] = pidsInNamespace(this.#namespace.identity);
      if (pid === undefined) {
        this.cancel();
        return this.#callback();
      }
      this.#cancelWatch = this.#watcher.watchProcess(pid, () => this.#look());
      // Between the two calls the pid may have passed to a process in a different namespace.
      if (this.#isElsewhere(pid)) {
        this.#cancelWatch();
        this.#lookIn(0);
      }
    } catch (error) {
      if (shortageOf(error) !== null) return this.#lookIn(RETRY_MS);
      if (!(error instanceof SyscallError)) throw error;
      // The process ended between the two calls, or some process cannot be inspected. That one may still be
      // in the namespace, so look again.
      this.#lookIn(error.errnoName === "ESRCH" ? 0 : RETRY_MS);
    }
  }

  #isElsewhere(pid: number): boolean {
    try {
      using namespace = openNamespaceOfPid(pid);
      return !sameNamespace(namespace.identity, this.#namespace.identity);
    } catch (error) {
      // The process has ended, or only its first thread: the watch reports when all threads have ended.
      if (error instanceof SyscallError && error.errnoName === "ESRCH") return false;
      throw error;
    }
  }
}
