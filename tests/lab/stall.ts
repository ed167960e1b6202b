/**
 * Stops the process whenever it sets a short timer, until that timer is due, as a busy machine may do. A test
 * that fails then expects sockets to be faster than the timer.
 *
 * Usage: deno test -A --preload=tests/lab/stall.ts FILE
 *
 * @module
 */
const SHORTEST_MS = 21;
const LONGEST_MS = 600;
const never = new Int32Array(new SharedArrayBuffer(4));

globalThis.setTimeout = new Proxy(setTimeout, {
  apply(target, self, args) {
    const timer = Reflect.apply(target, self, args);
    const delayMs = Number(args[1]);
    if (delayMs >= SHORTEST_MS && delayMs <= LONGEST_MS) Atomics.wait(never, 0, 0, delayMs);
    return timer;
  },
});
