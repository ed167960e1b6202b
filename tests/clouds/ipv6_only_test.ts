// needs: root esp nft rules by-name
import { withInternet } from "./providers.ts";
import { runQuickStart } from "./quick_start.ts";

Deno.test("the quick start works on IPv6-only servers with a link-local gateway", () =>
  withInternet(async (internet) =>
    await runQuickStart([
      await internet.addServer6("host1", "2001:db8:1::"),
      await internet.addServer6("host2", "2001:db8:2::"),
    ])
  ));
