// needs: root vxlan nft
import assert from "node:assert/strict";
import { withRuntimeHosts } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { OUTSIDE, Scene } from "./scene.ts";

const COUNT = 200;
const SERVER = `import socket, struct
s = socket.create_server(("", 7000))
while True:
    c = s.accept()[0]; c.recv(1); c.setsockopt(1, 13, struct.pack("ii", 1, 0)); c.close()`;
/** All its connections come from one port. It prints how many it has made. */
const client = (address) =>
  `import socket
for n in range(${COUNT}):
    c = socket.socket(); c.setsockopt(1, 2, 1); c.bind(("", 40000)); c.connect(("${address}", 7000)); c.send(b"x")
    try: c.recv(1)
    except ConnectionResetError: c.close()
print(n + 1)`;
/** The server speaks first, when the file appears. */
const SPEAKER = `import os, socket, time
c = socket.create_server(("", 6000)).accept()[0]
for name in ["/run/first", "/run/second"]:
    while not os.path.exists(name): time.sleep(0.05)
    c.send(b"hello\\n")`;

Deno.test("connections that reuse a reset entry are counted, and later rules keep a connection that the log picked up", () =>
  withRuntimeHosts(3, async (lab, hosts) => {
    const scene = await Scene.make(lab, hosts);
    const { one, two, outside } = scene;
    const [db, web] = [await scene.add(two, "db"), await scene.add(one, "web")];
    const inDb = (code) =>
      two.start([...db.run.split(" "), "python3", "-S", "-c", code], { output: "null" });
    inDb(SERVER);
    inDb(SPEAKER);
    outside.start(["python3", "-S", "-c", SERVER], { output: "null" });
    await scene.listening(two, db.run, [6000, 7000]);
    await scene.listening(outside, "", [7000, 9000]);
    one.start(["sh", "-c", `sleep 600 | ${web.run} busybox nc ${db.ip} 6000 >/run/heard`], {
      output: "null",
    });
    await waitFor(
      "the connection",
      () => one.sh(`${web.run} busybox netstat -tn | grep ESTABLISHED`),
    );
    const speaks = async (file, lines) => {
      await two.sh(`touch /run/${file}`);
      await waitFor(
        "the server's line",
        async () => Number(await one.sh("wc -l </run/heard")) === lines,
      );
    };

    await scene.change("network update shop --log-connections");
    await speaks("first", 1);
    await scene.change(
      "rule add shop --from web --to db --port 6000-7000",
      `rule add shop --from web --to outside:${OUTSIDE} --port 7000`,
      "network update shop --default deny --egress deny",
    );
    await speaks("second", 2);

    for (const address of [db.ip, OUTSIDE]) {
      assert.equal(
        Number(await one.lab.exec(...web.run.split(" "), "python3", "-S", "-c", client(address))),
        COUNT,
      );
    }
    const { items } = await scene.search("--since", "1h", "--port", "7000");
    assert.deepEqual(items.map(({ connections }) => connections), [COUNT, COUNT]);
    const rules = (await one.must("rule", "ls", "shop")).split("\n").filter((line) =>
      /7000/.test(line)
    );
    assert.deepEqual(rules.map((line) => Number(line.trim().split(/ +/).at(-1))), [COUNT, COUNT]);

    // Without rules, neither their removal nor a new endpoint may turn off the tracking.
    await scene.change("network update shop --default allow");
    const cache = await scene.add(two, "cache", "", [6379]);
    await scene.push("web cache 6379/tcp", web, cache.ip, 6379, 2);
    await scene.assertLogged({ except: /7000/ });
  }));
