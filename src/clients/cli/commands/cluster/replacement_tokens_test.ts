import assert from "node:assert/strict";
import { AgentDouble, CLEAN, InTurn, problem, runLine } from "../../testing/machine.ts";

const expiresAt = new Date(Date.now() + 3_600_000).toISOString();
const plain = { id: "plain", role: "worker", usesLeft: 1, expiresAt };
const shop = { ...plain, id: "shop", usesLeft: 7, site: "shop7", labels: { fleet: "sales" } };
const made = (token: object) => ({ ...token, id: "new", token: "AGTKN-1-new" });

/** Rotates the root CA of a cluster with these tokens. `asked` has the requests for new ones. */
async function rotate(items: readonly object[], ...answers: readonly unknown[]) {
  await using agent = new AgentDouble({
    "GET /v1/tokens?limit=1000": { items, next: null },
    "GET /v1/managers": { items: [] },
    "POST /v1/ca/rotate": { rootNumber: 1 },
    "GET /v1/ca/status": { rootNumber: 1, roots: [], knownTo: [], pending: [], rotation: "none" },
    "POST /v1/tokens": new InTurn(...answers),
  });
  const ran = await runLine(`ca rotate --run-dir ${agent.runDir}`);
  assert.equal(ran.code, 0, ran.stderr);
  const asked = agent.seen.filter(({ line }) => line === "POST /v1/tokens").map(({ body }) => {
    const { lifetimeMs, ...rest } = body;
    assert(lifetimeMs > 3_000_000 && lifetimeMs <= 3_600_000);
    return rest;
  });
  return { ...ran, asked };
}

Deno.test("a replacement token gives what the revoked one gave", CLEAN, async () => {
  const unusable = [{ ...shop, dead: true }, { ...shop, usesLeft: 0 }];
  const usable = [shop, plain, { ...plain, replacesNode: "box" }];
  const { asked, stdout } = await rotate([...usable, ...unusable], ...usable.map(made));
  assert.deepEqual(asked, [
    { role: "worker", uses: 7, site: "shop7", labels: { fleet: "sales" } },
    { role: "worker", uses: 1 },
    { role: "worker", uses: 1, replacesNode: "box" },
  ]);
  assert.match(stdout, /^The token shop for workers in the site shop7 with fleet=sales is rev/);
});

Deno.test("a refused replacement is named, and costs no other token", CLEAN, async () => {
  const refusal = problem(
    403,
    "forbidden",
    "An operator is not allowed to create a token for a site",
  );
  const { stdout, stderr } = await rotate([shop, plain], refusal, made(plain));
  assert.match(stderr, /token shop .* could not be replaced: An operator is not allowed/);
  assert.match(stdout, /^The token plain for workers is revoked.*\n.* --token AGTKN-1-new$/m);
});
