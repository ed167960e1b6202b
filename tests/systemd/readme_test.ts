// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { stepsOf } from "../lab/cluster/quick_start.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { withSystemdLab } from "../lab/systemd/lab.ts";

const README = Deno.readTextFileSync(new URL("../../README.md", import.meta.url));
/** The first block of commands. Its network is plain here, because the machine's kernel may lack ESP. */
const STEPS = stepsOf(/^```\n[^]*?^```$/m.exec(README)[0].replace(" --encrypted", ""));
const REQUEST = STEPS.at(-1);

Deno.test("the README's first commands work under systemd", (t) =>
  withSystemdLab(async (lab) => {
    const hosts = await Promise.all([1, 2].map((one) => lab.addHost(one, { hasDocker: true })));
    const [one, two] = hosts;
    console.log(await one.sh("systemctl --version | head -n 1; docker --version"));
    const replies = () =>
      waitFor("a reply", async () => (await two.sh(REQUEST.command)).startsWith("<!DOCTYPE html>"));

    let token = "";
    for (const { where, command, output } of STEPS) {
      const named = hosts.filter(({ name }) => where === "both" || where === name);
      const said = await Promise.all(
        named.map((host) => host.sh(command.replace("AGTKN-1-…", token))),
      );
      token = /AGTKN-1-[\w-]+/.exec(said[0])?.[0] ?? token;
      assert(said[0].startsWith(output.trim().replace("…", "")), `${command}\n${said}`);
    }
    assert.match(REQUEST.output, /DOCTYPE/);
    for (const host of hosts) assert(await host.isAgentFiltered());
    await one.sh("docker update --restart always web");

    await t.step("a stopped Docker stays stopped", async () => {
      await one.sh("systemctl stop docker");
      await waitFor("the agent to notice", () =>
        one.sh("agent status 2>&1 | grep 'dockerd is not running'"));
      await one.output("agent doctor; agent network create later");
      assert.equal(await one.property("docker", "ActiveState"), "inactive");
      assert.equal(await one.property("docker.socket", "SubState"), "listening");
    });

    await t.step("so does one that is stopped while it starts", async () => {
      // dockerd starts only once containerd answers. The agent's command makes it look at Docker meanwhile.
      await one.sh(
        `systemctl kill --kill-whom main --signal STOP containerd; systemctl start --no-block docker`,
      );
      await waitFor("dockerd's PID file", () =>
        one.sh("test -s /run/docker.pid"));
      await one.output("timeout 2 agent docker enable");
      assert.equal(await one.property("docker", "SubState"), "start");
      await one.sh(
        `systemctl stop --no-block docker; systemctl kill --kill-whom main --signal CONT containerd
        systemctl stop docker`,
      );
      assert.equal(await one.property("docker", "ActiveState"), "inactive");
    });

    await t.step("a client starts it again, with its container", async () => {
      await one.sh("systemctl reset-failed; docker ps");
      await replies();
    });

    await t.step("the container is back after a reboot", async () => {
      await one.reboot();
      await replies();
      assert.equal(await one.sh("systemctl --failed --no-legend"), "");
    });
  }));
