// uses: ss
import assert from "node:assert/strict";
import { limitSegments } from "./segment_size.ts";

Deno.test("both ends of a connection keep to the limit of its listener", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  limitSegments(port, 1200);
  using _client = await Deno.connect({ hostname: "127.0.0.1", port });
  using _server = await listener.accept();
  const args = ["-Htin", `sport = :${port} or dport = :${port}`];
  const text = new TextDecoder().decode(new Deno.Command("ss", { args }).outputSync().stdout);
  const fits = [...text.matchAll(/ mss:(\d+)/g)].map(([, bytes]) => Number(bytes) <= 1200);
  assert.deepEqual(fits, [true, true], text);
  assert.throws(() => limitSegments(1, 1200), /does not listen on TCP port 1$/);
});
