import { libc } from "../libc.ts";

/**
 * Returns freed memory to the kernel (`malloc_trim(3)`). By itself, the C library does so only at the end of
 * its heap: one small allocation there keeps all memory that a burst of work has used resident for good. It runs
 * off the thread, because it may take some milliseconds.
 */
export async function returnFreeMemory(): Promise<void> {
  await libc.mallocTrimOffThread(0n);
}
