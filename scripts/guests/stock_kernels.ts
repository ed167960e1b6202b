/**
 * The kernels of the suite `kernels`: Debian's own, as users have them. `scripts/setup --stock-kernel` finds their packages.
 *
 * @module
 */

/** The kernels that run by default. `newest` is looked up at each run, and `arm` is the stable one for arm64. */
export const defaultKernels = ["oldest", "stable", "newest", "arm"] as const;
/** All kernels. `arm-16k` has 16 KiB pages, like the kernel of a Raspberry Pi 5. */
export const stockKernels = [...defaultKernels, "arm-16k"] as const;
export type StockKernel = (typeof stockKernels)[number];

/** The architecture of a kernel, as `uname -m` has it. */
export function architectureOf(kernel: StockKernel): "x86_64" | "aarch64" {
  return kernel.startsWith("arm") ? "aarch64" : "x86_64";
}
