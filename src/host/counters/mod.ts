/**
 * Reads the kernel's counters of IPsec, and sums them up by network and peer for the status and for reports.
 *
 * @module
 */
export { IpsecCounters } from "./ipsec_counters.ts";
export { refusalOf } from "./xfrm_counters.ts";
