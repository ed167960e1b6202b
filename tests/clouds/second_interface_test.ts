// needs: root esp nft rules by-name
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { type Internet, withInternet } from "./providers.ts";
import { runQuickStart } from "./quick_start.ts";

/** Two servers with a public /32 on eth0, and a private network on eth1. */
async function rent(internet: Internet): Promise<[ClusterHost, ClusterHost]> {
  const cloud = await internet.provider("198.51.100.0/24");
  const lan = await internet.provider();
  const server = async (number: number) => {
    const address = `198.51.100.${number}/32`;
    const host = await cloud.server(`host${number}`, { address, gateway: "172.31.1.1" });
    await lan.attach(host, {
      address: `10.0.0.${number + 1}`,
      gateway: "10.0.0.1",
      range: "10.0.0.0/16",
    });
    return host;
  };
  return [await server(1), await server(2)];
}

Deno.test("the quick start works on a /32 with a private second interface", () =>
  withInternet(async (internet) => await runQuickStart(await rent(internet))));

Deno.test("with --advertise, the quick start uses the private interface", () =>
  withInternet(async (internet) =>
    await runQuickStart(await rent(internet), {
      initFlags: "--advertise 10.0.0.2",
      manager: "10.0.0.2:7443",
      device: "eth1",
      untilFirstPing: true,
    })
  ));
