import { IpAddress } from "./ip.ts";

/** The address of the host at which a port is published; null: all of IPv4, which Docker writes as `0.0.0.0`. */
export function publishedAt(hostAddress: string | undefined): string | null {
  if (hostAddress === undefined || hostAddress === "0.0.0.0") return null;
  try {
    return `${IpAddress.parse(hostAddress)}`;
  } catch {
    // The leader says what is wrong with it.
    return hostAddress;
  }
}
