/** The pure files: the same arguments must give the same result at any time on any machine. */
export const pureFiles: readonly RegExp[] = [
  /(^|\/)src\/base\//,
  /(^|\/)src\/health\//,
  /(^|\/)src\/protocol\/[^/]+$/,
  /(^|\/)src\/lib\/raft\//,
  /(^|\/)src\/lib\/esp\//,
  /(^|\/)src\/lib\/paths\//,
  /(^|\/)src\/lib\/netlink\//,
  /(^|\/)src\/manager\/state\//,
  /(^|\/)src\/host\/names\/server\//,
  /(^|\/)src\/host\/metrics\//,
  /(^|\/)src\/kernel\/networks\/plan/,
  /(^|\/)src\/kernel\/gateway\/plan/,
  /(^|\/)src\/kernel\/host_links\/plan/,
  /(^|\/)src\/kernel\/ipsec\/plan/,
  /(^|\/)src\/kernel\/ipsec\/guard\/plan/,
  /(^|\/)src\/kernel\/ipsec\/round\.ts$/,
];
