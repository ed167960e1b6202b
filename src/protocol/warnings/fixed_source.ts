/** Warns that a partner with an IPv6 address may be reached without the fixed source. Clients usually prefer IPv6. */
export function ipv6SourceWarnings(
  network: { readonly name: string; readonly subnet6?: string | undefined },
  routes: readonly { readonly prefix: string; readonly source?: string | undefined }[],
): string[] {
  const prefixes = routes.filter(({ source }) => source !== undefined).map(({ prefix }) => prefix);
  if (network.subnet6 === undefined || prefixes.length === 0) return [];
  return [
    `${network.name} has IPv6, but the fixed source for ${prefixes.join(", ")} applies only to ` +
    "IPv4. A partner whose name also has an IPv6 address may see another source. To prevent " +
    `that, run \`agent record add ${network.name} NAME --to IPV4_ADDRESS\`.`,
  ];
}
