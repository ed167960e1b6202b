import assert from "node:assert/strict";
import { oneOffAliasOf } from "../mod.ts";
import { lastingNameOf } from "./lasting_name.ts";

Deno.test("an offered rule names the service of an instance, and no wider group", () => {
  const countOf = (name: string) => name === "app" ? 9 : 1;
  for (
    const [name, aliases, expected] of [
      ["app_web_1", ["app_web_1", "0123456789ab", "web"], "web"],
      ["app-web-1", ["app", "web"], "web"],
      ["app-db_main-1", ["db_main"], "db_main"],
      ["app_batch_run_5f1c", ["app_batch_run_5f1c", oneOffAliasOf("batch")], "batch"],
      ["eager_turing", ["0123456789ab", "web"], "web"],
      ["eager_turing", ["0123456789ab"], "eager_turing"],
      ["web", ["front"], "web"],
      ["webmail", ["web"], "webmail"],
      [null, ["web", "store-web", "test-store-web"], "test-store-web"],
      [null, [], undefined],
    ] as const
  ) assert.equal(lastingNameOf({ name, aliases }, countOf), expected, `${name}`);
});

Deno.test("an offered rule for a workload of a spoke serves all spokes", () => {
  const endpoint = { name: "pos_till_1", aliases: ["0123456789ab", "till"], spoke: "shop7" };
  assert.equal(lastingNameOf(endpoint, () => 1), "spoke:till");
});
