/**
 * Reads the kernel's IPsec counters and totals them by network and peer, for the host's status and its reports. The
 * traffic of plain networks is measured only while a client is watching it. Start with `ipsec_counters.ts`.
 *
 * @module
 */
export { IpsecCounters } from "./ipsec_counters.ts";
export { PlainRates } from "./plain_rates.ts";
export { refusalOf } from "./xfrm_counters.ts";
