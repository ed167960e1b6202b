// needs: root netns vxlan
// uses: openssl
/** The runtime ignores `ecdhCurve` and does not report the negotiated group, so only the wire shows it. Deno 2.9.6 chose X25519. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { User } from "../lab/cluster/operator.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";

/** Numbers from IANA's TLS registries. */
const GROUPS = { 0x11ec: "X25519MLKEM768", 0x001d: "X25519" };
const [PRE_SHARED_KEY, KEY_SHARE] = [41, 51];

const PAYLOAD = "((tcp[12] & 0xf0) >> 2)";
const SERVER_HELLOS =
  `ip and tcp src port 7443 and tcp[${PAYLOAD}] = 22 and tcp[${PAYLOAD} + 5] = 2`;

/** Connects twice with the runtime's own client, the second time with the first session. */
const RESUMING_CLIENT = `
import { once } from "node:events";
import { connect } from "node:tls";
const options = { host: Deno.args[0], port: 7443, rejectUnauthorized: false };
const first = connect(options).resume();
const [session] = await once(first, "session");
await once(connect({ ...options, session }), "secureConnect");
Deno.exit();`;

/** Reads each ServerHello (RFC 8446, 4.1.3) of a capture. A session that resumes without a key share has no group. */
function* hellosIn(capture) {
  const file = Buffer.from(capture.bytes());
  for (let at = 24; at < file.length; at += 16 + file.readUInt32LE(at + 8)) {
    const ip = file.subarray(at + 16 + 14);
    const tcp = ip.subarray((ip[0] & 15) * 4);
    const hello = tcp.subarray((tcp[12] >> 4) * 4 + 5 + 4);
    const start = 2 + 32 + 1 + hello[34] + 2 + 1 + 2;
    const extensions = new Map();
    for (let next = start; next < start + hello.readUInt16BE(start - 2);) {
      extensions.set(hello.readUInt16BE(next), hello.subarray(next + 4));
      next += 4 + hello.readUInt16BE(next + 2);
    }
    yield {
      client: ip.subarray(16, 20).join("."),
      group: GROUPS[extensions.get(KEY_SHARE)?.readUInt16BE(0)],
      isResumed: extensions.has(PRE_SHARED_KEY),
    };
  }
}

Deno.test("every TLS connection of the program agrees on its keys by X25519MLKEM768", () =>
  withHosts(5, async (_lab, [first, second, worker, laptop, stranger]) => {
    const captures = await Promise.all(
      [first, second].map(({ lab }) =>
        Capture.start({ host: lab, device: "eth0", filter: SERVER_HELLOS })
      ),
    );
    // This covers joins, streams of projections, reports, and Raft in both directions.
    await Cluster.form([first, second, worker], { managers: 2 });
    await waitFor("a write by both managers", () => second.createNetwork("shop"));
    await User.prepare(laptop);
    const user = new User(laptop, "ada");
    await user.logIn(first, "viewer");
    await user.must("network", "ls");
    await laptop.lab.exec(Deno.execPath(), "eval", "--no-config", RESUMING_CLIENT, first.address);
    await stranger.sh(`openssl s_client -groups X25519 -connect ${first.address}:7443 </dev/null`);
    await captures[0].sees(new RegExp(`> ${RegExp.escape(stranger.address)}\\.`));

    for (const capture of captures) await capture.end();
    const hellos = captures.flatMap((capture) => [...hellosIn(capture)]);
    const groupsOf = (
      host,
    ) => [
      ...new Set(hellos.filter(({ client }) => client === host.address).map(({ group }) => group)),
    ];
    for (const host of [second, worker, laptop]) {
      assert.deepEqual(groupsOf(host), ["X25519MLKEM768"], host.name);
    }
    assert.deepEqual(groupsOf(first).filter((group) => group !== "X25519MLKEM768"), []);
    assert(hellos.some(({ isResumed }) => isResumed), "a session was resumed");
    assert.deepEqual(groupsOf(stranger), ["X25519"], "other clients can use a classical group");
  }));
