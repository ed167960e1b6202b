/** Variables that make the runtime accept further certificates, or all of them, or write out the keys of sessions. */
const TRUST_VARIABLES = [
  "DENO_CERT",
  "DENO_TLS_CA_STORE",
  "NODE_EXTRA_CA_CERTS",
  "NODE_TLS_REJECT_UNAUTHORIZED",
  "SSLKEYLOGFILE",
] as const;

/**
 * Deletes the variables that could change which certificates TLS accepts, for this process and its children.
 * Call it before the first connection. The stub of the single file does the same, but a compiled program has no stub.
 *
 * @returns the names of those that were set
 */
export function dropTrustEnvironment(): string[] {
  const dropped = TRUST_VARIABLES.filter((name) => Deno.env.has(name));
  for (const name of dropped) Deno.env.delete(name);
  return dropped;
}
