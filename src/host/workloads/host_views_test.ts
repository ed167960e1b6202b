import assert from "node:assert/strict";
import { dnsOf } from "./host_views.ts";

const SHOP = { subnet: "10.64.0.0/24" };

Deno.test("a workload gets its host's search list behind our domain, and the options that fit one server", () => {
  const options = ["edns0", "timeout:1", "attempts:1", "ndots:2"];
  assert.deepEqual(dnsOf(SHOP, { search: ["corp.test"], options }), {
    nameservers: ["10.64.0.1"],
    search: ["agent.internal", "corp.test"],
    options: ["edns0", "ndots:2"],
  });
  assert.deepEqual(dnsOf(SHOP, { search: [], options }).options, ["edns0", "ndots:0"]);
});
