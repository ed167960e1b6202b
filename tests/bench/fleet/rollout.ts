/** A bad release and then a good one, each as large as the real program, while a tenth of the hosts is off. */
import { hashOf, Signer } from "../../../src/lib/releases/testing/signer.ts";
import { programOf, writeRelease } from "../../lab/cluster/releases.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { memoryOf } from "../agent_process.ts";
import { BAD_VERSION } from "../scale/light_upgrades.ts";
import { Members } from "../scale/members.ts";
import { say } from "../scale/phases.ts";
import { places, underlayAddressOf } from "../scale/places.ts";
import { Watch } from "../scale/watch.ts";

export async function measureRollout(lab, leader, hosts) {
  const signer = new Signer();
  const [bad, good] = [programOf(BAD_VERSION), programOf("9.0.2")];
  writeRelease(leader.lab.path("/run/bad"), signer, BAD_VERSION, bad);
  writeRelease(leader.lab.path("/run/good"), signer, "9.0.2", good);
  const badHash = hashOf(bad);
  await leader.must("init");
  const members = await Members.open(lab, [leader], hosts);
  await members.trust(signer.publicKey);
  await members.join(`${leader.address}:7443`, (await leader.createToken({ uses: hosts })).token);
  await members.start();
  const off = places(Math.floor(hosts / 10)).map(underlayAddressOf);
  await leader.sh(
    `nft 'table ip off { chain in { type filter hook input priority -300; ip saddr { ${off} } drop; }; }'`,
  );
  const figures = {
    hosts,
    off: off.length,
    leader_before_mb: Math.round(memoryOf(leader).rssMb),
    leader_most_mb: 0,
  };
  const watch = new Watch([leader], members);
  await watch.take();
  const phase = async (name, isOver) => {
    for (const beganMs = performance.now();; await pause(2_000)) {
      const { rollout } = await leader.socket.get("/v1/upgrade");
      figures.leader_most_mb = Math.max(figures.leader_most_mb, Math.round(memoryOf(leader).rssMb));
      if (!isOver(rollout.hosts.filter(({ state }) => state === "upgraded").length, rollout)) {
        continue;
      }
      figures[`${name}_s`] = Math.round((performance.now() - beganMs) / 1000);
      figures.waves = rollout.wave;
      return say(`${name}: ${figures[`${name}_s`]} s`);
    }
  };
  await leader.must("upgrade", "start", "/run/bad", "--trial", "10s");
  await phase("bad_stopped", (_, { state }) => state === "stopped");
  await leader.must("upgrade", "start", "/run/good", "--trial", "10s");
  await phase("good_done", (upgraded) => upgraded === hosts - off.length);
  await leader.sh("nft delete table ip off");
  await phase("caught_up", (upgraded) => upgraded === hosts);
  const { longestPauseMs } = await watch.take();
  watch.close();
  const all = await members.upgrades();
  return {
    ...figures,
    fetched_bad: all.filter(({ fetched }) => fetched.includes(badHash)).length,
    tried_bad: all.filter(({ tried }) => tried.includes(BAD_VERSION)).length,
    longest_pause_ms: Math.round(longestPauseMs),
  };
}
