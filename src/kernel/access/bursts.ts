/** The limit on GSO bursts of the VXLAN devices whose packets pass in ESP. `src/kernel/bursts/burst_part.ts` has the reasons. */
export interface BurstLimit {
  /** What such a device must have from its creation on; undefined: the kernel's default. */
  readonly gsoMaxSegments: number | undefined;
}
