import { Signer } from "../../../src/lib/releases/testing/signer.ts";
import { withHosts } from "./cluster.ts";
import { programOf, writeRelease } from "./releases.ts";
import { pause, waitFor } from "./wait.ts";

const SLOW_MS = 400_000;

/**
 * A leader, and a box with systemd that takes its rollouts.
 *
 * @param withBox calls its second argument with a running box in the lab, which has the program as /root/agent
 */
export function withTrialScene(withBox, test) {
  return withHosts(1, (lab, [leader]) =>
    withBox(lab, async (box) => {
      const signer = new Signer();
      await leader.must("init");
      await leader.createNetwork("shop");
      const web = await leader.addWorkload("web", ["shop"]);
      await box.write("/root/key", signer.publicKey);
      await box.sh(
        `./agent join ${leader.address} --token ${
          (await leader.createToken()).token
        } --release-key key`,
      );
      await box.sh("agent host attach shop");
      const seen = async () =>
        (await leader.socket.get("/v1/upgrade")).rollout.hosts.find(({ hostname }) =>
          hostname === box.name
        );
      const until = (what, condition) =>
        waitFor(what, () => pause(500).then(condition), SLOW_MS).catch(async (error) => {
          throw new Error(`${error.message}\n${JSON.stringify(await seen())}\n${await box.log()}`);
        });
      const hasEnded = async () => ["failed", "upgraded"].includes((await seen()).state);
      const ended = () => until("the end of the trial", hasEnded);
      const works = () =>
        until(
          "the box to work",
          () =>
            box.sh(`systemctl is-active agent && ping -c 1 -W 1 ${web.ip} &&
          curl -s --unix-socket /run/agent/agent.sock http://agent/v1/self | grep '"connected":true'`),
        );
      let number = 0;
      const start = (options) => {
        const version = `9.0.${++number}`;
        writeRelease(
          leader.lab.path("/run/packages"),
          signer,
          version,
          programOf(version, options),
        );
        return leader.must("upgrade", "start", "/run/packages", "--trial", "10s");
      };

      await test({ box, start, seen, hasEnded, ended, works, newest: () => `9.0.${number}` });
    }));
}
