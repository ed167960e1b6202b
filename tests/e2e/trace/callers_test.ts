// needs: root vxlan nft rules by-name
/** Who may trace what, what a trace shows of other packets, and what it leaves. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { User } from "../../lab/cluster/operator.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { isBlamed, isHealthy, listen, nftRule, planted, trace, traceTables } from "./traces.ts";

Deno.test("a trace by operators, workers, and hosts whose agents are gone", (t) =>
  withHosts(3, async (_lab, [one, two, three]) => {
    await Cluster.form([one, two, three]);
    await one.createNetwork("shop");
    await one.createNetwork("bank");
    await one.addWorkload("teller", ["bank"], { name: "teller" });
    const web = await two.addWorkload("web", ["shop"], { name: "web" });
    const cache = await two.addWorkload("cache", ["shop"], { name: "cache" });
    const db = await three.addWorkload("db", ["shop"], { name: "db" });
    await Promise.all([listen(db, 5432), listen(cache, 6379)]);
    await waitFor("web to reach db", () => web.reaches(db.ip));
    const silence = nftRule("input", "tcp dport 5432 drop");

    await t.step("an operator traces between two workers, and a viewer may not", async () => {
      await User.prepare(one);
      const [alice, bob] = [new User(one, "alice"), new User(one, "bob")];
      await alice.logIn(one, "operator");
      await bob.logIn(one, "viewer");
      await planted(db, silence, () => isBlamed(alice, "web db 5432", "workload-firewall"));
      const { status, stderr } = await bob.agent("trace", "web", "db");
      assert.equal(status, 1);
      assert.match(stderr, /A viewer is not allowed to do this/);
    });

    await t.step("a worker learns nothing of other hosts and networks", async () => {
      await isHealthy(two, "web db 5432", /cannot be watched from a different host/, /ok size/);
      await planted(db, silence, async () => {
        const { cause, text } = await trace(two, "web db 5432");
        assert.equal(cause, "unseen");
        assert.doesNotMatch(text, /planted/);
        assert.match(text, /on a manager: agent trace 10\.64\.\S+ 10\.64\.\S+ 5432$/);
      });
      await isBlamed(two, "web db 5433", "refused");
      await isBlamed(two, "db web", "unseen", /db is on a different host/);
      const { cause, text } = await trace(two, "web teller");
      assert.equal(cause, "name");
      assert.doesNotMatch(text, /bank/);
      await assert.rejects(
        two.socket.post("/v1/traces", { from: "db", to: "web" }),
        /A worker is not allowed to/,
      );
    });

    await t.step(
      "drops of other packets are not blamed, though a person traces those",
      async () => {
        const [others] = nftRule("prerouting", "ip protocol icmp meta nftrace set 1 counter drop");
        const ping = web.spawn(`ping -q -i 0.01 -w 30 ${db.ip}`);
        await planted(db, [others, silence[1]], async () => {
          await waitFor("pings", async () => /packets [1-9]/.test(await db.sh("nft list ruleset")));
          await isHealthy(one, "web db 5432");
        });
        await Promise.all([ping.stdout.cancel(), ping.stderr.cancel()]);
      },
    );

    await t.step("traces at the same time each get their own answer", () =>
      Promise.all([
        isHealthy(one, "web db 5432"),
        isBlamed(one, "web db 5433", "listener"),
        isBlamed(one, "cache db 5432 --ipv6", "network"),
        isHealthy(one, "db cache 6379"),
      ]).then(() => {}));

    await t.step("bad input gets its cause", async () => {
      for (
        const [words, message] of [
          ["web db:5432", /Use db 5432/],
          ["web db 0", /not a port/],
          ["web db 53/sctp", /not a port/],
          ["web", /TO/],
        ] as const
      ) {
        const { status, stderr } = await one.agent("trace", ...words.split(" "));
        assert.equal(status, 2, stderr);
        assert.match(stderr, message);
      }
      await assert.rejects(
        one.socket.post("/v1/traces", { from: "web", to: "db", protocol: "udp" }),
        /need a port/,
      );
    });

    await t.step(
      "an agent that is killed in a trace leaves no table, and the trace says that it is gone",
      async () => {
        // With the source's agent stopped, the trace waits while the target's host watches.
        await two.sh(`kill -STOP ${two.agentPid()}`);
        const tracing = trace(one, "web db 5432");
        await waitFor("the tables", async () => await traceTables(three) !== "");
        await three.killAgent();
        await two.sh(`kill -CONT ${two.agentPid()}`);
        await tracing;
        assert.equal(await traceTables(three), "");
        await planted(db, silence, () => isBlamed(one, "web db 5432", "unseen", /unknown host3: /));
        await three.restartAgent();
      },
    );

    await t.step("a leader that is killed in a trace leaves no table on the hosts", async () => {
      await two.sh(`kill -STOP ${two.agentPid()}`);
      const asking = one.agent("trace", "web", "db");
      await waitFor("the tables", async () => await traceTables(three) !== "");
      await one.killAgent();
      await two.sh(`kill -CONT ${two.agentPid()}`);
      await asking;
      await waitFor(
        "the tables to go",
        async () => await traceTables(three) + await traceTables(two) === "",
      );
    });

    await t.step("a worker traces without a leader, and says what it cannot see", async () => {
      await isHealthy(two, "web cache 6379", /delivered to cache/);
      await isBlamed(two, "web cache 6380", "listener");
      await planted(
        two,
        nftRule("output", "udp dport 19999 drop"),
        () => isBlamed(two, "web db 5432", "host-firewall"),
      );
      await planted(
        db,
        silence,
        () => isBlamed(two, "web db 5432", "unseen", /cannot be watched without a leader/),
      );
    });
  }));
