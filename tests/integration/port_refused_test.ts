// needs: root netns vxlan
/** The test makes the kernel refuse by an owned table, which needs Linux 5.13. So the suite `kernels` leaves it out. */
import assert from "node:assert/strict";
import { decodeNotifications, RTNLGRP_LINK } from "../../src/lib/netlink/mod.ts";
import { openNamespace } from "../../src/lib/sys/mod.ts";
import { overlayTest, startShop, until } from "./overlay/overlay_lab.ts";

overlayTest("a port is down while its table cannot be installed", 2, async (lab) => {
  await startShop(lab);
  const sandbox = lab.sandbox(1, "shop");
  const port = (await lab.in(sandbox, "nft list tables")).match(/table netdev (\w+)/)?.[1];
  const isDown = async () => /state DOWN/.test(await lab.in(sandbox, `ip link show dev ${port}`));
  // The kernel lets no other program change a table that has an owner.
  const owner = new Deno.Command("ip", {
    args: ["netns", "exec", sandbox, "nft", "--interactive"],
    stdin: "piped",
    stdout: "null",
  }).spawn();
  const input = owner.stdin.getWriter();
  const theft = `delete table netdev ${port}; add table netdev ${port} { flags owner; }\n`;
  await input.write(new TextEncoder().encode(theft));
  await until("the port is down", isDown);

  // When it is gone, it is made again, and must not be up for a moment either.
  using namespace = openNamespace(`/run/netns/${sandbox}`);
  let removals = 0;
  let wasUp = false;
  const links = { family: "route", groups: [RTNLGRP_LINK], namespaces: "own", namespace } as const;
  const cancel = lab.watcher.subscribe(links, {
    onDatagram: (datagram) => {
      for (const one of decodeNotifications(datagram)) {
        if (one.kind !== "link" || one.link.name !== port) continue;
        if (one.change === "removed") removals++;
        wasUp ||= one.link.up;
      }
    },
    onOverrun: () => assert.fail("nothing was lost"),
  });
  await lab.in(sandbox, `ip link delete ${port}`);
  const refusal = new RegExp(`attach ${port} .*EPERM`);
  const problems = () => lab.reconciler(1).result.problems;
  const isRefused = () => problems().some(({ message }) => refusal.test(message));
  await until("the reason is reported", () => Promise.resolve(isRefused()));
  // The first removal is that of the test.
  await until("the new port is removed", () => Promise.resolve(removals > 1));
  cancel();
  assert.ok(!wasUp);

  await input.close();
  await owner.status;
  for (const name of ["web", "cart"]) {
    await until(`${name} is on the network again`, () => lab.reaches(name, "10.64.0.4"));
  }
});
