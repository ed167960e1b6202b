import { check } from "../errors.ts";
import { libc } from "../libc.ts";

/** `cpu_set_t` for 8,192 processors; the kernel refuses a mask that is shorter than its own. */
const MASK_BYTES = 1024;

/** Numbers of the processors on which this thread may run. @throws {SyscallError} */
export function processors(): readonly number[] {
  const mask = affinity();
  const found: number[] = [];
  for (const [place, byte] of mask.entries()) {
    for (let bit = 0; bit < 8; bit++) if ((byte & (1 << bit)) !== 0) found.push(place * 8 + bit);
  }
  return found;
}

/**
 * Runs a synchronous function on one processor. The kernel keeps some state per processor, such as the cached
 * routes of a VXLAN device. If the processor is gone, `action` runs on any other.
 *
 * @throws {SyscallError}
 */
export function onProcessor<T>(processor: number, action: () => T): T {
  const before = affinity();
  const mask = new Uint8Array(MASK_BYTES);
  mask[processor >> 3] = 1 << (processor & 7);
  libc.sched_setaffinity(0, BigInt(MASK_BYTES), mask);
  try {
    return action();
  } finally {
    const result = libc.sched_setaffinity(0, BigInt(MASK_BYTES), before);
    check(result, "sched_setaffinity", "this thread");
  }
}

function affinity(): Uint8Array<ArrayBuffer> {
  const mask = new Uint8Array(MASK_BYTES);
  const result = libc.sched_getaffinity(0, BigInt(MASK_BYTES), mask);
  check(result, "sched_getaffinity", "this thread");
  return mask;
}
