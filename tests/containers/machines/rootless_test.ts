// needs: root vxlan nft by-name
/** Rootless Podman: the driver's refusal, and the recipe of docs/attach/machines.md. */
import "../new_runtimes.ts";
import assert from "node:assert/strict";
import { ROOT } from "../../lab/cluster/examples.ts";
import { IMAGE_ROOT, usePodman, withRuntimeHosts } from "../runtimes.ts";
import { formScene, get, OUTSIDE_NAME, PAGE, prints, startServer } from "./scene.ts";

Deno.test("rootless Podman", (t) =>
  withRuntimeHosts(2, async (_, [host, outside]) => {
    await formScene([host], outside);
    await host.createNetwork("shop", { subnet: "10.64.0.0/24" });
    const db = await startServer(host, "db");
    await usePodman(host);
    await host.must("cni", "install");
    // Without subordinate ids, the user's namespace has only that user.
    await host.sh(`set -e; echo user:x:4000:4000::/run/home:/bin/sh >>/etc/passwd
      mkdir -p /run/home/.config/containers /run/user/4000
      printf '[storage]\\ndriver = "vfs"\\n' >/run/home/.config/containers/storage.conf
      chown -R 4000:4000 /run/home /run/user/4000; chmod 755 /run/user; mount --bind /run/home /run/home; mount -o remount,bind,exec /run/home`);
    const asUser = (script) =>
      host.lab.exec(
        ..."setpriv --reuid 4000 --regid 4000 --clear-groups env -i HOME=/run/home XDG_RUNTIME_DIR=/run/user/4000"
          .split(" "),
        ...["TMPDIR=/run/home", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", `cd; ${script}`],
      );
    await host.sh(`tar -c -C ${IMAGE_ROOT} . >/run/home/image.tar`);
    await asUser(`podman import --change 'ENV PATH=/bin' image.tar busybox`);

    await t.step("the driver says that it needs root", async () => {
      await assert.rejects(
        asUser("podman network create --driver agent shop"),
        /Rootless Podman cannot use/,
      );
    });
    await t.step("root attaches a container before its start", async () => {
      const page = Deno.readTextFileSync(ROOT + PAGE);
      let printed = "";
      for (const [, who, line] of page.matchAll(/^(user\$|root#) (.*)$/gm)) {
        const script = line.replace("PID", printed.trim().split("\n").at(-1))
          .replace("IMAGE", "busybox sh -c 'echo web >/www/index.html; exec httpd -f -h /www'");
        printed =
          await (who === "user$" ? asUser(script) : host.sh(`PATH=/run/bin:$PATH; ${script}`));
      }
      await prints(db.sh, "curl -fsS -m 5 web", "web");
      for (const [name, text] of [["db", "db"], [OUTSIDE_NAME, "outside"]]) {
        await prints(asUser, `podman exec web ${get(name)}`, text);
      }
    });
  }));
