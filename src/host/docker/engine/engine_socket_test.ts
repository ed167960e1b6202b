import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { sendRequest } from "./engine_socket.ts";

/** Sends one request to a server of `node:http`. */
async function ask(request, handle) {
  const directory = Deno.makeTempDirSync();
  const server = createServer(handle).listen(`${directory}/socket`);
  try {
    await once(server, "listening");
    const usual = { method: "GET", path: "/networks", signal: new AbortController().signal };
    return await sendRequest(`${directory}/socket`, { ...usual, ...request });
  } finally {
    await once(server.close(), "close");
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("bodies that need many reads and writes arrive whole", async () => {
  const body = { label: "Zürich\r\n\r\n€".repeat(50_000) };
  const answer = await ask({ method: "POST", body }, async (request, response) => {
    response.writeHead(201).write(await text(request));
    response.end();
  });
  assert.deepEqual([answer.status, JSON.parse(answer.body)], [201, body]);
});

Deno.test("a response to HEAD, or without content, is complete after its headers", async () => {
  const headers = { "Api-Version": "1.41", "Content-Length": 2 };
  const ping = await ask(
    { method: "HEAD" },
    (_, response) => response.writeHead(200, headers).end(),
  );
  assert.deepEqual([ping.header("api-version"), ping.header("version")], ["1.41", undefined]);
  const deleted = await ask({ method: "DELETE" }, (_, response) => response.writeHead(204).end());
  assert.deepEqual([deleted.status, deleted.body], [204, ""]);
});

Deno.test("a truncated response is an error, and never an empty result", async () => {
  const head = "HTTP/1.0 200 OK\r\n";
  for (const sent of ["", head, `${head}\r\n`, `${head}Content-Length: 9\r\n\r\n[]`]) {
    await assert.rejects(ask({}, ({ socket }) => socket.end(sent)), /before its response was/);
  }
});

Deno.test("an aborted request rejects with the reason, and closes its connection", async () => {
  const control = new AbortController();
  const { signal } = control;
  await assert.rejects(ask({ signal }, () => control.abort(new Error("too slow"))), /too slow/);
  await assert.rejects(ask({ signal }, assert.fail), /too slow/);
});

Deno.test("a path cannot add headers", async () => {
  await assert.rejects(ask({ path: "/a\r\nHost: b" }, assert.fail), /is not escaped/);
});
