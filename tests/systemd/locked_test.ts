// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { enableAutolock, formCluster, withSystemdLab } from "../lab/systemd/lab.ts";

Deno.test("Docker does not wait for a locked manager, whose containers start after the unlock", () =>
  withSystemdLab(async (lab) => {
    const host = await lab.addHost(1, { hasDocker: true });
    await formCluster(host);
    await host.sh(`agent docker enable; agent network create unused
      docker run -d --name plain --restart always -p 8080:80 nginx
      docker run -d --name web --restart always --network shop nginx`);
    const key = await enableAutolock(host);
    await host.reboot();

    assert.match(await host.property("agent", "StatusText"), /This manager is locked/);
    // dockerd logs each pause in which it waits for a plugin.
    assert.doesNotMatch(await host.sh("journalctl -b -u docker"), /plugin.*retrying/i);
    await waitFor("the container on Docker's bridge", () => host.sh("curl -f 127.0.0.1:8080"));
    assert.equal(await host.sh("docker ps --format '{{.Names}}'"), "plain\n");
    const { stderr } = await host.output("docker run --rm --network shop busybox true");
    assert.match(stderr, /This manager is locked\. Run `agent unlock`/);

    await host.sh(`echo ${key} | agent unlock`);
    await waitFor("the container on shop", () => host.sh("agent exec shop -- curl -fm 2 web"));
  }));
