/**
 * Spreads the guests of independent runs over the CPUs. A guest is pinned, so the kernel cannot do that.
 *
 * @module
 */

export interface CpuClaim extends Disposable {
  readonly cpu: number;
}

/**
 * Claims the last of these CPUs that no other guest has claimed, or else shares the last one. A claim is an advisory lock on
 * the CPU's directory, so it works across users and process namespaces, and ends with its process.
 */
export function claimCpu(cpus: readonly number[], directory = "/sys/devices/system/cpu"): CpuClaim {
  for (const cpu of cpus.toReversed()) {
    try {
      const lock = Deno.openSync(`${directory}/cpu${cpu}`);
      if (lock.tryLockSync(true)) return { cpu, [Symbol.dispose]: () => lock.close() };
      lock.close();
    } catch {
      // Some containers hide sysfs. Guests then share a CPU, which is only slower.
    }
  }
  return { cpu: cpus.at(-1) ?? 0, [Symbol.dispose]() {} };
}
