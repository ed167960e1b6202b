// needs: root
import { getPriority } from "node:os";
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import { capture } from "./capture.ts";

Deno.test("a command in the background has the lowest priority, and gets the usual one back", async () => {
  const file = Deno.makeTempFileSync();
  const [stop, promotion] = [new AbortController(), new AbortController()];
  const limits = { signal: stop.signal, timeoutSeconds: 600, backgroundUntil: promotion.signal };
  const ended = capture(["sh", "-c", `while sleep 0.02; do nice >>${file}; done`], {}, limits);
  const reaches = (value) =>
    waitFor(`nice ${value}`, () => Deno.readTextFileSync(file).endsWith(`\n${value}\n`));
  try {
    await reaches(19);
    promotion.abort();
    await reaches(getPriority());
  } finally {
    stop.abort();
    await ended;
    Deno.removeSync(file);
  }
});
