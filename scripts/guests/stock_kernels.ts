/**
 * The kernels of the suite `kernels`: Debian's own, as users have them. `scripts/setup --stock-kernel` finds their packages.
 *
 * @module
 */

/** Their names. `newest` is looked up at each run, and `arm` is the stable one for arm64. */
export const stockKernels = ["oldest", "stable", "newest", "arm"] as const;
export type StockKernel = (typeof stockKernels)[number];

/** The architecture of a kernel, as `uname -m` has it. */
export function architectureOf(kernel: StockKernel): "x86_64" | "aarch64" {
  return kernel === "arm" ? "aarch64" : "x86_64";
}
