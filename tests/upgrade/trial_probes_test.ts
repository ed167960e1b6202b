// needs: root netns vxlan by-name
// uses: 9322af8d
import assert from "node:assert/strict";
import { Signer } from "../../src/lib/releases/testing/signer.ts";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { installOn, programOf, trust, writeRelease } from "../lab/cluster/releases.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

/** The name server listens on port 54. */
const NO_DNS =
  `{const{dlopen}=Deno;Deno.dlopen=(...all)=>{const library=dlopen(...all),symbols={...library.symbols};
  if(symbols.bind)symbols.bind=(fd,to,size)=>{if(to[2]===0&&to[3]===53)to[3]=54;return library.symbols.bind(fd,to,size)};
  return{symbols,close:()=>library.close()}}}`;
/** Its sockets refuse every POST. */
const NO_POSTS = `{const{serve}=Deno;Deno.serve=(options,handle)=>serve(options,(request,info)=>
  request.method==="POST"?Response.json({detail:"out of order"},{status:500}):handle(request,info))}`;

Deno.test("a trial probes the work of the new program", async (t) => {
  const old = await releasedProgram("9322af8d");
  await withHosts(2, async (_, hosts) => {
    const [leader, box] = hosts;
    const signer = new Signer();
    const cluster = await MixedCluster.form(hosts, old, 1);
    await cluster.install(leader, AGENT);
    await trust(box, signer);
    // This enables the plugin, which needs no dockerd to answer.
    await box.sh(`touch ${STATE_DIR}/docker`);
    await installOn(box, Deno.readFileSync(old));
    await leader.createNetwork("shop");
    const web = await leader.addWorkload("web", ["shop"]);
    const till = await box.addWorkload("till", ["shop"], { name: "till" });
    await waitFor("the network", () => till.reaches(web.ip));

    const start = (version, prelude) => {
      writeRelease(
        leader.lab.path("/run/packages"),
        signer,
        version,
        programOf(version, { prelude }),
      );
      return leader.must("upgrade", "start", "/run/packages", "--trial", "10s");
    };
    const until = (what, condition) => waitFor(what, () => pause(500).then(condition), 400_000);
    const row = async () =>
      (await leader.socket.get("/v1/upgrade")).rollout.hosts.find(({ hostname }) =>
        hostname === box.name
      );
    const result = async () => {
      await until("the result", async () => ["failed", "upgraded"].includes((await row()).state));
      const { state, detail } = await row();
      return `${state}: ${detail}`;
    };
    const logs = () => leader.agent("node", "logs", box.name, "--tail", "1000");

    await t.step("the judge of 0.6.0 accepts this program", async () => {
      assert.match((await logs()).stderr, /must be upgraded to 0.7.0/);
      await start("9.0.0");
      assert.match(await result(), /^upgraded/);
    });
    await t.step("a release without DNS fails, and the manager can read why", async () => {
      await start("9.0.1", NO_DNS + NO_POSTS);
      assert.match(await result(), /^failed: .*did not resolve names on shop/);
      const { stdout } = await logs();
      assert.match(stdout, /probes="docker, dns shop, peer shop, attach shop"/);
      assert.match(stdout, /did not attach a workload to shop: out of order/);
      assert.match(stdout, /did not answer on Docker's plugin socket: out of order/);
      assert.match((await box.agent("node", "logs", box.name)).stderr, /worker/i);
    });
    await t.step("a peer that goes down during the trial fails no release", async () => {
      await start("9.0.2");
      await until("the trial", () => box.log(100).includes('"9.0.2","probes"'));
      await web.sh("echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all");
      await until(
        "the log during a trial",
        async () => (await logs()).stdout.includes('"9.0.2" node='),
      );
      assert.equal((await row()).state, "trial");
      assert.match(await result(), /^upgraded/);
      assert.match(
        (await logs()).stdout,
        /did not reach other hosts on shop[^]*probes="docker, dns shop, attach shop"/,
      );
      assert.equal((await leader.list("endpoints")).length, 2);
    });
  });
});
