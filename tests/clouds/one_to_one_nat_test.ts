// needs: root esp nft rules by-name
import { CARRIED_ESP } from "../lab/traffic/capture.ts";
import { withInternet } from "./providers.ts";
import { runQuickStart } from "./quick_start.ts";

Deno.test("the quick start works between two providers with 1:1 NAT", () =>
  withInternet(async (internet) => {
    const east = await internet.provider("198.51.100.0/24");
    const west = await internet.provider("203.0.113.0/24");
    const gateway = "172.31.0.1";
    const one = await east.server("host1", {
      address: "172.31.0.5/20",
      gateway,
      nat: "198.51.100.1",
    });
    const two = await west.server("host2", {
      address: "172.31.0.6/20",
      gateway,
      nat: "203.0.113.2",
    });
    await east.allow("tcp dport 7443", "udp dport 19998");
    await west.allow();
    await runQuickStart([one, two], {
      initFlags: "--public 198.51.100.1",
      manager: "198.51.100.1:7443",
      carriedBy: CARRIED_ESP,
    });
  }));
