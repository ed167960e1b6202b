// needs: root netns vxlan
import assert from "node:assert/strict";
import { AGENT_VERSION } from "../../../src/agent/version.ts";
import { newId } from "../../../src/base/mod.ts";
import { hashOf, listOf, Signer } from "../../../src/lib/releases/testing/signer.ts";
import { systemRandom } from "../../../src/lib/sys/mod.ts";
import { STATE_DIR, withCluster } from "../../lab/cluster/cluster.ts";
import {
  dictate,
  HOSTILE,
  installOn,
  programOf,
  trust,
  withdrawalOf,
} from "../../lab/cluster/releases.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

const PROGRAM = "#!/bin/sh\ntouch /run/ran; exit 1\n";

Deno.test("a hostile leader makes a host run no program that its key has not signed", (t) =>
  withCluster(2, async ({ hosts: [leader, box] }) => {
    const [owner, thief] = [new Signer(), new Signer()];
    await leader.sh(`echo null >/run/order; mkdir ${STATE_DIR}/programs`);
    await installOn(leader, programOf(AGENT_VERSION, { prelude: HOSTILE }));
    await installOn(box);
    const list = listOf(PROGRAM, "9.0.0");
    const order = async (
      release,
      { served = PROGRAM, sizeBytes = served.length, ...statements } = {},
    ) => {
      Deno.writeTextFileSync(leader.lab.path(`${STATE_DIR}/programs/${hashOf(PROGRAM)}`), served);
      const offer = { release, sizeBytes, trialMs: 1, mayTry: true };
      await dictate(leader, { rolloutId: newId(systemRandom), ...statements, offer });
    };
    const refuses = (what, reason, ...args) =>
      t.step(what, async () => {
        await order(...args);
        await waitFor("the refusal", async () => {
          assert.match(JSON.stringify((await box.socket.get("/v1/self")).hostFaults), reason);
          return true;
        });
        await box.sh("test ! -e /run/ran");
      });
    await refuses(
      "any program, by default",
      /not one of this host's release keys/,
      owner.sign(list),
    );
    await refuses("an unsigned one", /signature was not/, { text: list, signature: "" });
    await trust(box, owner);
    await refuses("one of a foreign key", /not one of this host's release keys/, thief.sign(list));
    await refuses("an altered list", /signature does not match/, {
      ...owner.sign(listOf("", "9.0.0")),
      text: list,
    });
    await refuses(
      "a key of the leader's own",
      /not one of this host's release keys/,
      thief.sign(list),
      {
        keys: thief.sign(`agent-release-keys 9\n${thief.publicKey}`),
      },
    );
    await refuses("an altered file", /hash does not match/, owner.sign(list), {
      served: `${PROGRAM}#`,
    });
    await refuses("an older one", /not newer/, owner.sign(listOf(PROGRAM, "0.5.0")));
    await refuses(
      "one for a foreign machine",
      /no program for/,
      owner.sign(listOf(PROGRAM, "9.0.0", "s390x")),
    );
    await refuses("a huge one", /larger than/, owner.sign(list), { sizeBytes: 1e9 });
    await box.sh(`mount -t tmpfs -o size=50m none ${STATE_DIR}/programs`);
    await refuses("one without room", /of free space/, owner.sign(list));
    await box.sh(`umount ${STATE_DIR}/programs`);
    const withdrawn = owner.sign(listOf(PROGRAM, "8.0.0"));
    const genuine = owner.sign(withdrawalOf(2, "8.0.0"));
    await refuses("a withdrawn one", /8.0.0 was withdrawn/, withdrawn, { withdrawals: [genuine] });
    const stored = () => box.sh(`cat ${STATE_DIR}/withdrawn-releases.json`);
    const [before, text] = [await stored(), withdrawalOf(3, "9.0.0")];
    for (
      const [what, reason, ...withdrawals] of [
        ["a withdrawal by a foreign key", /Withdrawal refused.*release key/, thief.sign(text)],
        ["an altered withdrawal", /Withdrawal refused.*changed after/, { ...genuine, text }],
        ["replayed withdrawals", /not above/, genuine, owner.sign(withdrawalOf(1, "9.0.0"))],
      ]
    ) {
      await refuses(what, reason, withdrawn, { withdrawals });
      assert.equal(await stored(), before);
    }
    await t.step("the same program runs with the owner's signature", async () => {
      await order(owner.sign(list));
      await waitFor("the program to run", () => box.sh("ls /run/ran"));
    });
  }));
