/** Views of devices, for tests. */
import { NOW_MS } from "./observation.ts";

export const inDays = (days: number): string => new Date(NOW_MS + days * 86_400_000).toISOString();

export const ACCESS = {
  networkId: "net1",
  networkName: "pos",
  nodeId: "gate",
  hostname: "gate",
  publicHost: "vpn.example.com",
  port: 51820,
  range: "10.63.0.0/20",
};

export function device(name: string, more: object = {}): object {
  const times = { createdAt: inDays(-85), expiresAt: inDays(30) };
  return { name, group: "support", ip: "10.63.1.1", state: "active", stale: [], ...times, ...more };
}
