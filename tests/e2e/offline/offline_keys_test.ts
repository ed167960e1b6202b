// needs: root netns vxlan esp nft by-name
/** Hosts of a site exchange their boot keys without a leader. */
import assert from "node:assert/strict";
import { decodeUtf8, encodeBase64url, encodeUtf8, present } from "../../../src/base/mod.ts";
import { decodeMessage, encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { nodeSigner } from "../../../src/lib/ca/mod.ts";
import { Cluster, type ClusterHost, STATE_DIR, withHosts } from "../../lab/cluster/cluster.ts";
import { sasOf } from "../../lab/cluster/encryption.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { KeyLedger } from "../../lab/esp/key_ledger.ts";
import { isWell } from "../../lab/sites/doctor.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER, recordsOf } from "../../lab/traffic/frames.ts";
import { MARKER_HEX, Pinger } from "../../lab/traffic/pinger.ts";
import { addNamespace, alone, KEPT, onDisk } from "./scene.ts";

const STATEMENTS = "/run/agent/peer_keys.json";
/** A filter for datagrams that begin with `agent-keys`. */
const OF_KEYS = "udp[14:4] = 0x6b657973";
const SEND = `import socket, sys, time
for text in sys.argv[2:]:
    socket.socket(type=socket.SOCK_DGRAM).sendto(text.encode(), (sys.argv[1], 7443)); time.sleep(0.1)`;

/** The datagrams of the exchange in a capture. */
function datagramsIn(capture: Capture): readonly string[] {
  return recordsOf(capture.bytes()).flatMap((packet) =>
    new TextDecoder("latin1").decode(packet).match(/agent-keys\/1 \{[ -~]*\n[ -~]+$/) ?? []
  );
}

Deno.test("an encrypted network works without its manager", (t) =>
  withHosts(4, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [cloud, back, front, spare] = hosts as [
      ClusterHost,
      ClusterHost,
      ClusterHost,
      ClusterHost,
    ];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    /** The hosts that reach the manager. */
    const setLine = (...linked: readonly ClusterHost[]) =>
      cloud.sh(`nft -f - <<EOF
        table inet line; delete table inet line
        table inet line { chain in { type filter hook input priority 0; tcp dport 7443 ip saddr != { ${
        [cloud, ...linked].map(({ address }) => address)
      } } reject with tcp reset; }; }\nEOF`);
    const add = (host: ClusterHost, name: string) =>
      addNamespace(host, name, "vault", "--name", name);
    const read = (host: ClusterHost, path: string) => Deno.readTextFileSync(host.lab.path(path));

    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    let [stock, till] = [await add(back, "stock"), await add(front, "till")];
    const scale = await add(spare, "scale");
    const sells = () =>
      waitFor(
        "the till to reach the stock",
        async () => (await till.tries(`ping -c 1 -W 1 -p ${MARKER_HEX} stock`)).status === 0,
      );
    await sells();
    await onDisk([back, front, spare], scale.ip);
    const wire = await Capture.start({ host: lab.underlay, device: "any" });
    const ledger = new KeyLedger();
    const bootKeys: string[] = [];
    const boot = async (...some: readonly ClusterHost[]) => {
      for (const host of some) {
        bootKeys.push(JSON.parse(read(host, "/run/agent/boot.key")).privateKey);
        await ledger.outlast(host.lab, async () => {
          await powerCycle(lab, host);
          return host.lab;
        });
      }
      for (const host of some) host.startAgent();
      for (const host of some) {
        await waitFor("the socket", async () => (await host.agent("status")).stdout !== "");
      }
    };
    try {
      for (const host of [back, front]) await ledger.watch(host.lab);

      await step("the disk has a new epoch before the old one retires", async () => {
        const sas = await sasOf(back);
        await cloud.must("network", "rotate", "vault");
        await waitFor(
          "the old keys to go",
          async () => !(await sasOf(back)).some(({ key }) => sas.some((old) => old.key === key)),
        );
        for (const host of [back, front]) assert.match(read(host, KEPT), /"epoch":2/);
        assert.deepEqual(datagramsIn(wire), [], "hosts with a leader exchange nothing");
      });

      await step("after a power cut, hosts reach each other, and no removed member", async () => {
        await setLine(back, front);
        await alone(spare);
        await cloud.must("node", "rm", "host4");
        for (const host of [back, front]) {
          await waitFor("the member to go", () => !read(host, KEPT).includes(scale.ip));
        }
        await setLine();
        // Its peers have answered its statements while it was a member.
        const { length: asMember } = await wire.packets(`udp and dst ${spare.address}`);
        await boot(back, front);
        await powerCycle(lab, spare);
        spare.startAgent();
        await alone(back, front, spare);
        [stock, till] = [await add(back, "stock"), await add(front, "till")];
        await sells();
        const asked = `${OF_KEYS} and src ${spare.address} and dst ${back.address}`;
        await waitFor("its questions", async () => (await wire.packets(asked)).length > 2);
        assert.deepEqual((await wire.packets(`udp and dst ${spare.address}`)).slice(asMember), []);
        assert.match(
          (await spare.agent("doctor")).stdout,
          /is missing keys for vault: \S+ is not responding/,
        );
        assert.doesNotMatch((await back.agent("doctor")).stdout, /is missing keys/);
        await spare.killAgent();
      });

      await step("an agent that restarts loses no packet, and then takes a new key", async () => {
        const pinger = await Pinger.start(till, stock.ip);
        await front.killAgent();
        front.startAgent();
        await alone(front);
        await pinger.goesOn();
        assert.deepEqual((await pinger.stop()).lost, []);
        await boot(back);
        stock = await add(back, "stock");
        await sells();
      });

      await step("recorded and forged messages move nothing", async () => {
        const { nodeId } = JSON.parse(read(back, `${STATE_DIR}/node.json`));
        const recorded = [...new Set(datagramsIn(wire))];
        const messages = recorded.map((text) =>
          present(decodeMessage(encodeUtf8(text)), text).message
        );
        const own = recorded.filter((_, at) => messages[at]?.from === nodeId);
        const last = present(messages.findLast(({ from }) => from === nodeId), "a message");
        const echo = present(
          messages.findLast(({ to, from }) => to === nodeId && from === last.to),
          "one",
        ).nonce;
        // The former member has a certificate of this cluster, and has heard the present challenge.
        const [current = ""] = read(spare, `${STATE_DIR}/tls/identity.pem`).split(
          "-----BEGIN CERT",
        );
        const bootKey = encodeBase64url(crypto.getRandomValues(new Uint8Array(32)));
        const forged = encodeMessage(
          { ...last, bootKey, echo, isPaired: false },
          JSON.parse(read(front, KEPT).split("\n")[1] ?? "").projection,
          nodeSigner({ current, pending: null, links: [] }),
        );
        // On a slow machine, the host has also asked the former member.
        const isQuestion = ({ from, to, asks }) => from === nodeId && to === last.to && asks;
        const question = present(recorded[messages.findIndex(isQuestion)], "a question");
        const answers = async () =>
          (await wire.packets(`${OF_KEYS} and src ${front.address}`)).length;
        const [before, sas] = [read(front, STATEMENTS), await sasOf(front)];
        const pinger = await Pinger.start(till, stock.ip);
        await back.lab.exec(
          "/usr/bin/python3",
          "-c",
          SEND,
          front.address,
          ...own,
          decodeUtf8(forged),
        );
        // An old question is answered. That shows that all before it has been read.
        const answered = await answers();
        await back.lab.exec("/usr/bin/python3", "-c", SEND, front.address, question);
        await waitFor("an answer", async () => await answers() > answered);
        assert.deepEqual([read(front, STATEMENTS), await sasOf(front)], [before, sas]);
        assert.deepEqual((await pinger.stop()).lost, []);
      });

      await step("no packet is lost when the leader is back for one host only", async () => {
        const pinger = await Pinger.start(till, stock.ip);
        await setLine(back);
        await waitFor("its new key to be committed", () => {
          const { ownKey } =
            Object.values<{ ownKey: string }>(JSON.parse(read(back, STATEMENTS)).peers)[0] ?? {};
          return back.sh(`grep -q -e '"bootKey":"${ownKey}"' /run/agent/projection.json`).then(() =>
            true
          );
        });
        await cloud.must("network", "rotate", "vault");
        await pinger.goesOn();
        assert.deepEqual((await pinger.stop()).lost, []);
      });

      await step("a host that boots with a leader tells its peer that has none", async () => {
        await boot(back);
        stock = await add(back, "stock");
        // The till's host knows only the earlier address of the stock.
        await waitFor("the till", () => stock.reaches(till.ip));
      });

      await step(
        "and it reaches that peer again after its last workload has restarted",
        async () => {
          await back.must("netns", "rm", "stock");
          await cloud.must("endpoint", "rm", "stock.vault");
          await waitFor(
            "the network to go",
            async () => !(await back.sh("ip netns")).includes("agent-vault"),
          );
          stock = await add(back, "stock");
          await waitFor("the till", () => stock.reaches(till.ip));
        },
      );

      await step("no packet is lost when the leader is back for both", async () => {
        const pinger = await Pinger.start(stock, till.ip);
        await setLine(back, front);
        for (const host of [back, front]) {
          await waitFor(
            "the statements to end",
            async () => !/peer_keys/.test(await host.sh("ls /run/agent")),
          );
        }
        await pinger.goesOn();
        assert.deepEqual((await pinger.stop()).lost, []);
        await waitFor("a content doctor", () => isWell(cloud));
      });

      await step(
        "no key was used twice or is on a disk, and nothing left in the clear",
        async () => {
          assert(ledger.check() >= 8);
          for (const host of [back, front]) {
            const search = [
              "grep",
              "-rlF",
              "--exclude-dir=runtime*",
              ...bootKeys.flatMap((key) => ["-e", key]),
              STATE_DIR,
            ];
            assert.equal((await host.lab.output(search)).status, 1);
          }
          assert((await wire.packets("esp")).length > 0);
          assert(!await wire.contains(MARKER));
          assert.deepEqual(
            await wire.stop("ip and not esp and not port 7443 and not port 53 and not icmp"),
            [],
          );
        },
      );
    } finally {
      await ledger.close();
    }
  }));
