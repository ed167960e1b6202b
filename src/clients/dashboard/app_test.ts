import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { HandClock } from "../../base/testing/clock.ts";
import { systemRandom as random } from "../../lib/sys/mod.ts";
import { createDashboardApp } from "./app.ts";
import { summarize } from "./summarize.ts";
import { crowd } from "./testing/sight.ts";

async function scene() {
  const clock = new HandClock();
  const summary = (search: string) => Promise.resolve(summarize(crowd(3, 1), search));
  const assets = { script: "run()", style: "p {}" };
  const app = await createDashboardApp({ assets, summary, clock, random });
  const ask = async (line: string, secret: string | null, more: Record<string, string> = {}) => {
    const [method = "", path] = line.split(" ");
    const headers = new Headers({ host: "127.0.0.1:7480", ...more });
    if (secret !== null) headers.set("authorization", `Bearer ${secret}`);
    const response = await app.fetch(
      new Request(`http://127.0.0.1:7480${path}`, { method, headers }),
    );
    const text = await response.text();
    assert.equal(text.includes("host1"), response.ok && path === "/summary");
    assert(!response.headers.has("set-cookie") && !text.includes(app.code));
    return { status: response.status, headers: response.headers, text };
  };
  return { ...app, clock, ask };
}

Deno.test("dashboard: a link gives one session, and a wrong guess does not use it up", async () => {
  const { ask, code } = await scene();
  const tries = await Promise.all(
    [null, "", code.slice(1), code, code].map((one) => ask("POST /session", one)),
  );
  assert.deepEqual(tries.map(({ status }) => status), [403, 403, 403, 200, 403]);
});

Deno.test("dashboard: only the session in the header gets a summary", async () => {
  const { ask, code } = await scene();
  assert.equal((await ask("GET /summary", "null")).status, 403);
  const { text: session } = await ask("POST /session", code);
  for (const secret of [null, "", code, `${session}x`]) {
    assert.equal((await ask("GET /summary", secret, { cookie: `session=${session}` })).status, 403);
  }
  assert.equal((await ask("GET /summary", session)).status, 200);
  assert.equal((await ask("GET /v1/tokens", session)).status, 404);
});

Deno.test("dashboard: a foreign Host or Origin gets nothing, even with the secrets", async () => {
  const cases = [
    [{ host: "evil.example:7480", origin: "http://evil.example:7480" }, 421],
    [{ host: "127.0.0.1.evil.example" }, 421],
    [{ host: "evil.localhost" }, 421],
    [{ host: "0.0.0.0:7480" }, 421],
    [{ host: "" }, 421],
    [{ origin: "http://evil.example" }, 403],
    [{ origin: "http://127.0.0.1:8000" }, 403],
    [{ origin: "null" }, 403],
    [{ host: "localhost:9000", origin: "http://localhost:9000" }, 200],
    [{ host: "[::1]:9000" }, 200],
  ] as const;
  for (const [headers, wanted] of cases) {
    const { ask, code } = await scene();
    const first = await ask("POST /session", code, headers);
    const { text: session } = wanted === 200 ? first : await ask("POST /session", code);
    const all = [
      first,
      await ask("GET /", null, headers),
      await ask("GET /summary", session, headers),
    ];
    for (const { status } of all) assert.equal(status, wanted, JSON.stringify(headers));
  }
});

Deno.test("dashboard: the policy allows only the page's own script and style", async () => {
  const { headers } = await (await scene()).ask("GET /", null);
  const policy = headers.get("content-security-policy")?.split("; ");
  const hash = (text: string) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const own = [`script-src ${hash("run()")}`, `style-src ${hash("p {}")}`];
  for (const rule of ["default-src 'none'", "frame-ancestors 'none'", ...own]) {
    assert(policy?.includes(rule), rule);
  }
});

Deno.test("dashboard: it ends 30 minutes after the page's last request, whatever strangers ask", async () => {
  const { ask, code, clock, idle } = await scene();
  const isIdle = async () => await Promise.race([idle, "no"]) !== "no";
  const { text: session } = await ask("POST /session", code);
  for (const secret of [session, "guess"]) {
    clock.pass(29 * 60_000);
    await ask("GET /summary", secret);
    assert(!await isIdle());
  }
  clock.pass(60_000);
  assert(await isIdle());
});
