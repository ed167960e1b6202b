// needs: root all-cpus
import { BareDebian } from "./bare_debian.ts";

const logged = (step) => `grep -qs ' ${step}' /var/log/dpkg.log`;

Deno.test("the tests and then the demo pass, after first runs were killed in each step of their setup", async () => {
  using machine = await BareDebian.make("bookworm", "interrupted");
  const steps = [
    ["./scripts/test", "ls ~/.cache/agent/tmp.*/deno"],
    ["./scripts/test", "ls -d ~/.cache/deno/npm/*/*/[0-9]*"],
    ["./scripts/test", "ls -d ~/.cache/deno/dl"],
    ["./scripts/test static", logged("half-installed shellcheck")],
    ["./scripts/demo", logged("half-installed iproute2")],
    // All commands of the demo are there, but the user of tcpdump is not.
    ["./scripts/demo", logged("unpacked tcpdump")],
    ["./scripts/demo", "ls -d /tmp/agent-build.*/program"],
    ["./scripts/lab --kernel guest --prepare", "ls ~/.cache/agent/tmp.*/COPYING"],
  ];
  for (const [line, condition] of steps) await machine.interrupt(line, condition);
  await machine.passes("./scripts/test");
  await machine.passes("./scripts/demo");
});
