import assert from "node:assert/strict";
import { REFERENCE_PAGES } from "./reference.ts";

for (const [path, page] of Object.entries(REFERENCE_PAGES)) {
  Deno.test(`${path} is what the code says now`, () => {
    const written = Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));
    assert(written === page(), `${path} is stale: run ./scripts/reference`);
  });
}
