// needs: root vxlan nft by-name
// uses: 34d4bf0b
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

/** Answers each connection with the port at which it arrived. */
const SERVER = `import select, socket
servers = [socket.create_server(("", port)) for port in range(21000, 21256)]
while True:
  for server in select.select(servers, [], [])[0]:
    with server.accept()[0] as peer: peer.sendall(b"%d" % server.getsockname()[1])`;

const CLIENT = `import socket, sys
for port in range(31000, 31256):
  with socket.create_connection((sys.argv[1], port), 2) as server: print(server.recv(9).decode())`;

Deno.test("a range of 256 published ports works on every host, also on one of 34d4bf0b", () =>
  withHosts(3, async (_lab, [manager, old, outside]) => {
    await manager.must("init");
    const { token } = await manager.createToken();
    const program = await releasedProgram("34d4bf0b");
    await old.lab.exec(program, "join", manager.address, "--token", token);
    await manager.must("network", "create", "shop");
    const replica = await old.addWorkload("ftp", ["shop"], { name: "ftp1", aliases: ["ftp"] });
    old.start(["ip", "netns", "exec", replica.name, "python3", "-c", SERVER]);
    const ports = "--port 21000-21255 --publish 31000-31255:21000-21255";
    const added = await manager.must(...`service add shop ftp ${ports} --json`.split(" "));
    assert.deepEqual(JSON.parse(added).warnings ?? [], []);

    const expected = Array.from({ length: 256 }, (_, at) => `${21000 + at}\n`).join("");
    for (const { name, address } of [manager, old]) {
      const answers = await waitFor(name, () => outside.lab.exec("python3", "-c", CLIENT, address));
      assert.equal(answers, expected);
    }
  }));
