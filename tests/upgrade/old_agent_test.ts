// needs: root vxlan by-name
// uses: c7976cd a1c3dc2 648144cf 529dc90d bc230115 9322af8d 75097bd5 34d4bf0b d7d01ab6
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

/** Commands that a1c3dc2 has. */
const LINES = [
  "status",
  "doctor",
  "plan",
  "metrics",
  "events",
  "node ls",
  "ca status",
  "token create",
  "token ls",
  "operator ls",
  "network create shop",
  "network ls",
  "network inspect old",
  "endpoint ls old",
  "exec old -- true",
  "netns add web old",
];

/** Runs each of the commands against an agent of a release, and returns those that ask for a restart. */
async function refusedBy(release: string): Promise<string[]> {
  const refused: string[] = [];
  await withHosts(1, async (_lab, [host]) => {
    assert.ok(host);
    await host.lab.exec(await releasedProgram(release), "init");
    await host.createNetwork("old");
    await host.addWorkload("a", ["old"]);
    for (const line of LINES) {
      const { status, stdout, stderr } = await host.agent(...line.split(" "));
      assert.doesNotMatch(
        stdout + stderr,
        /undefined|A defect of|Internal error|" is not known/,
        line,
      );
      if (stderr === "" || status === 0) continue;
      assert.match(
        stderr,
        /^agent: The running agent is older .* Restart the agent[^\n]*\n$/,
        line,
      );
      assert.equal(status, 1);
      refused.push(line);
    }
  });
  return refused;
}

for (
  const release of [
    "a1c3dc2",
    "648144cf",
    "529dc90d",
    "bc230115",
    "9322af8d",
    "75097bd5",
    "34d4bf0b",
    "d7d01ab6",
  ]
) {
  Deno.test(`commands go on working with a running agent of ${release}`, async () => {
    assert.deepEqual(await refusedBy(release), []);
  });
}

Deno.test("a command that an agent of c7976cd cannot serve says to restart the agent", async () => {
  const refused = await refusedBy("c7976cd");
  for (const line of ["events", "exec old -- true"]) assert.ok(refused.includes(line), line);
});

Deno.test("a leader of a1c3dc2 takes a host that reports the prefix of its IPv6 LAN", () =>
  withHosts(2, async (_lab, [old, worker]) => {
    await old.lab.exec(await releasedProgram("a1c3dc2"), "init");
    await worker.sh("ip address add fd00:1a:2::7/64 dev eth0 nodad");
    await worker.must("join", old.address, "--token", (await old.createToken()).token);
    await old.createNetwork("shop");
    const [web, db] = [
      await old.addWorkload("web", ["shop"]),
      await worker.addWorkload("db", ["shop"]),
    ];
    await waitFor("a reply", () => web.reaches(db.ip));
    const routes = (await old.list("nodes")).flatMap(({ hostRoutes }) => hostRoutes);
    assert.deepEqual(routes, ["fd00:1a:2::/64"]);
  }));
