import assert from "node:assert/strict";
import { withUse } from "./spare.ts";

Deno.test("a spare remembers a bounded number of names, and that it has had others", () => {
  let spare = { knownAs: ["admin"] };
  for (let job = 0; job < 2_000; job++) {
    const name = `job${job}`;
    spare = withUse(spare, { name, aliases: [], ports: [] }, name);
    assert(spare.knownAs.length <= 64 && spare.knownAs.includes(name));
    assert(spare.knownAs.includes("admin") || spare.knownAs.includes("*"));
  }
});
