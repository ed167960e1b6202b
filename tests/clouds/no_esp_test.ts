// needs: root esp nft rules
import assert from "node:assert/strict";
import { CARRIED_ESP } from "../lab/traffic/capture.ts";
import { withInternet } from "./providers.ts";
import { runQuickStart } from "./quick_start.ts";

Deno.test("the quick start works behind a firewall that has no rule for ESP", () =>
  withInternet(async (internet) => {
    const cloud = await internet.provider("198.51.100.0/24");
    const rent = (number: number) =>
      cloud.server(`host${number}`, {
        address: `10.128.0.${number + 1}/32`,
        gateway: "10.128.0.1",
        mtuBytes: 1460,
      });
    const [one, two] = [await rent(1), await rent(2)];
    await cloud.allow("meta l4proto { tcp, udp, icmp }");
    await runQuickStart([one, two], {
      carriedBy: CARRIED_ESP,
      untilFirstPing: true,
      whileRunning: (transcript) =>
        assert.match(
          transcript,
          /network create[^#]*host2 now has a site of its own.*node update host2 --site default/,
        ),
    });
  }));
