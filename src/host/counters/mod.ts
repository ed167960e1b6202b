/**
 * Reads the kernel's counters of IPsec, and sums them up by network and peer for the status and for reports.
 * Measures the traffic of plain networks while a client watches it.
 *
 * @module
 */
export { IpsecCounters } from "./ipsec_counters.ts";
export { PlainRates } from "./plain_rates.ts";
export { refusalOf } from "./xfrm_counters.ts";
