/** Numbers of DNS messages: RFC 1035 sections 3.2 and 4.1.1, RFC 6891 section 6.1.1. */

export const HEADER_BYTES = 12;

// Types and classes of records
export const TYPE_A = 1;
export const TYPE_SOA = 6;
export const TYPE_PTR = 12;
export const TYPE_AAAA = 28;
export const TYPE_OPT = 41;
export const TYPE_ANY = 255;
/** NS, SOA, DS and DNSKEY (RFC 4034): the records of a zone, and not of a machine. */
export const ZONE_TYPES: ReadonlySet<number> = new Set([2, TYPE_SOA, 43, 48]);
export const CLASS_IN = 1;

// Flags of the header
export const FLAG_RESPONSE = 0x8000;
export const FLAG_AUTHORITATIVE = 0x0400;
export const FLAG_TRUNCATED = 0x0200;
export const FLAG_RECURSION_DESIRED = 0x0100;
export const FLAG_RECURSION_AVAILABLE = 0x0080;
export const FLAG_CHECKING_DISABLED = 0x0010;
export const MASK_OPCODE = 0x7800;
export const MASK_RESPONSE_CODE = 0x000f;

// Response codes
export const NOERROR = 0;
export const FORMERR = 1;
export const SERVFAIL = 2;
export const NXDOMAIN = 3;
export const NOTIMP = 4;
export const REFUSED = 5;
/** Its upper bits are in the OPT record. */
export const BADVERS = 16;
