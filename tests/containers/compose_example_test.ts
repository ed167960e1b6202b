// needs: root vxlan nft rules by-name
// uses: nginx
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { importNginx } from "./nginx.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

Deno.test("the example of Compose works as it stands, also after all replicas are replaced", () =>
  withRuntimeCluster(1, async ({ manager: host }, lab) => {
    await startDocker(host);
    await importNginx(host);
    // Debian 12 has Compose only as a program of its own.
    const begin = `${await copyExample(host, "compose")}docker() { shift; docker-compose "$@"; }\n`;
    const client = await lab.addHost("client", { address: "192.0.2.9/24" });
    const seen = new Set<string>();
    const answersOf = (count: number) =>
      waitFor(
        `answers of ${count} replicas`,
        async () =>
          seen.add(await client.exec("curl", "-fsS", "-m", "5", `http://${host.address}:8080/`))
            .size === count,
      );
    await host.sh(begin + blocksOf("examples/compose/README.md")[0]);
    await answersOf(3);
    await host.sh(`${begin}docker compose up -d --force-recreate --scale web=3 web`);
    await answersOf(6);
  }));
