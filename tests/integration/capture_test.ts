// needs: root netns
/** The captures by which all tests of encryption judge. Each way in which one can be blind has to fail the test. */
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { leaksIn } from "../lab/sites/wire.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { UnderlayWatch } from "../lab/traffic/underlay_watch.ts";

const BLIND = /has seen no packet.*so it proves nothing/;

Deno.test("a capture", async (t) => {
  await using lab = await TestLab.start();
  await t.step("of a wire without hosts proves nothing", async () => {
    await lab.underlay.exec("sysctl", "-qew", "net.ipv6.conf.underlay.disable_ipv6=1");
    const watch = await UnderlayWatch.start(lab);
    await assert.rejects(watch.look(), BLIND);
    await watch.stop();
    assert.throws(() => leaksIn([]), BLIND);
  });

  const one = await lab.addHost("one", { address: "192.0.2.1/24" });
  const two = await lab.addHost("two", { address: "192.0.2.2/24" });
  const leak = () => one.exec("bash", "-c", `echo ${MARKER} >/dev/udp/${two.address}/20000`);
  const start = (filter, device = "eth0") => Capture.start({ host: two, device, filter });
  const withLeak = async () => {
    const capture = await start("udp");
    await leak();
    await capture.sees(/\.20000: UDP/);
    return capture;
  };

  await t.step("finds a planted leak", async () => {
    const watch = await UnderlayWatch.start(lab);
    const capture = await withLeak();
    assert.equal((await capture.stop("not esp")).length, 1);
    assert.deepEqual([await capture.contains(MARKER), await capture.contains("absent")], [
      true,
      false,
    ]);
    assert.deepEqual(await capture.packets("esp"), []);
    await assert.rejects(
      watch.assertEspOnly({ atLeast: 0 }),
      /cleartext: 192\.0\.2\.1 > 192\.0\.2\.2/,
    );
    await watch.stop();
  });

  await t.step("fails with a mistyped filter", async () => {
    await assert.rejects(start("udp prot 20000"), /syntax error/);
    const capture = await withLeak();
    await assert.rejects(capture.packets("udp prot 20000"), /syntax error/);
    await assert.rejects(capture.stop("udp prot 20000"), /syntax error/);
  });

  await t.step("fails if its filter or its device has let it see nothing", async () => {
    const blind = [await start("udp port 2000"), await start("udp", "lo")];
    await (await withLeak()).end();
    for (const capture of blind) {
      await assert.rejects(capture.contains(MARKER), BLIND);
      await assert.rejects(capture.stop("udp"), BLIND);
    }
  });

  await t.step("fails without its file, and with a file that is cut off", async () => {
    const capture = await withLeak();
    const file = (await two.exec("sh", "-c", "ls -vr /run/*.pcap")).split("\n")[0];
    await two.exec("sh", "-c", `printf half >>${file}`);
    assert.equal((await capture.packets()).length, 1, "the last packet may still be written");
    await assert.rejects(capture.stop(), /truncated dump file/);
    await two.exec("rm", file);
    await assert.rejects(capture.packets("udp"), Deno.errors.NotFound);
    await assert.rejects(capture.contains(MARKER), Deno.errors.NotFound);
  });

  await t.step("fails if tcpdump has ended early", async () => {
    const capture = await withLeak();
    await two.exec("ip", "link", "delete", "eth0");
    const ENDED = /tcpdump has ended by itself/;
    await waitFor(
      "its end",
      () => assert.rejects(capture.contains(MARKER), ENDED).then(() => true),
    );
    await assert.rejects(capture.stop("esp"), ENDED);
  });
});
