/**
 * Runs in the hub's guest: `guest_shell.ts ADDRESS PORT`. The body of each request is a shell script, and the answer its output.
 *
 * @module
 */
const [hostname = "", port = ""] = Deno.args;

Deno.serve({ hostname, port: Number(port), onListen() {} }, async (request) => {
  const script = await request.text();
  const { success, stdout, stderr } = await new Deno.Command("sh", { args: ["-c", script] })
    .output();
  return success ? new Response(stdout) : new Response(stderr, { status: 500 });
});
