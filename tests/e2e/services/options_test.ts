// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  addReplica,
  addService,
  answerers,
  answers,
  hasState,
  leadsTo,
  request,
} from "../../lab/services/replicas.ts";

/** HTTPS on port 8443 for the name `shop.example`, in the handshake and in the request. It sends a 103 first, and `/slow` takes 3 s. */
const HTTPS = String.raw`
import socket, ssl, threading, time
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER); context.load_cert_chain("/run/server.pem")
context.sni_callback = lambda _, name, __: None if name == "shop.example" else ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME
def talk(plain, _):
    try:
        with context.wrap_socket(plain, server_side=True) as c:
            request = c.recv(4096)
            time.sleep(3 * (b"/slow" in request))
            c.sendall(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
            c.sendall(b"HTTP/1.1 %d -\r\n\r\n" % (200 if b"Host: shop.example\r" in request else 400))
    except OSError: pass
server = socket.create_server(("", 8443))
while True: threading.Thread(target=talk, args=server.accept()).start()
`;

Deno.test("the options of a service", (t) =>
  withHosts(3, async (_, [one, two, outside]) => {
    await Cluster.form([one, two]);
    await one.createNetwork("shop", { ipv6: true });
    const [web1, web2] = [await addReplica(one, "web1"), await addReplica(two, "web2")];
    const client = await one.addWorkload("client", ["shop"]);
    const { ip, ip6 } = await addService(
      one,
      "--port 8000:80 --port 5353:53/udp --publish 8080:8000",
    );
    const assertSettled = () =>
      waitFor("an empty plan", async () => (await one.plan()).length === 0);

    await t.step("a target port, also for UDP, IPv6, a published port and a trace", async () => {
      for (const to of [ip, ip6]) {
        await leadsTo("web1 web2", client, to, { port: 8000 });
        await leadsTo("web1 web2", client, to, { port: 5353, udp: true });
        assert.equal(await answerers(client, to), "!refused");
      }
      await leadsTo("web1 web2", outside, one.address, { port: 8080 });
      assert.match(await one.must("trace", client.ip, "web", "8000"), /reaches/);
      await assertSettled();
    });

    await t.step("a range, and all ports", async () => {
      await addService(one, "--port 70-90 --port 50-60/udp --publish 8080:80");
      await leadsTo("web1 web2", client, ip);
      await leadsTo("web1 web2", client, ip6, { port: 53, udp: true });
      await assertSettled();
      await addService(one, "--port all --publish 8080:80");
      for (const from of [client, web1, web2]) {
        await leadsTo("web1 web2", from, ip);
        await leadsTo("web1 web2", from, ip, { port: 53, udp: true });
        for (const to of [web1, web2].filter((one) => one !== from)) {
          assert.equal(await answerers(from, to.ip), to.name);
        }
      }
    });

    await t.step(
      "with affinity, a client stays with its replica, also when a different one comes",
      async () => {
        await addService(one, "--port 80 --affinity client-ip --publish 8080:80");
        const clients = [];
        for (let number = 0; number < 12; number++) {
          clients.push(await two.addWorkload(`c${number}`, ["shop"]));
        }
        const choices = async () => {
          const all = [];
          for (const from of clients) all.push(await answerers(from, ip, { count: 8 }));
          return all;
        };
        const before = await choices();
        assert.deepEqual([...new Set(before)].sort(), ["web1", "web2"]);
        assert.match(await answerers(outside, one.address, { port: 8080 }), /^web\d$/);
        await assertSettled();
        const web3 = await addReplica(two, "web3");
        const after = await waitFor("the third replica", async () => {
          const now = await choices();
          return now.includes("web3") && now.every((name) => /^web\d$/.test(name)) && now;
        });
        assert.deepEqual(after.filter((name, at) => name !== "web3" && name !== before[at]), []);
        await web3.detach();
      },
    );

    await t.step(
      "a crashed replica costs a published port no request, until all have crashed",
      async () => {
        await addService(one, "--port 80 --publish 8080:80");
        await leadsTo("web1 web2", outside, one.address, { port: 8080 });
        const crash = (replica) =>
          replica.sh(
            "nft 'table inet crash { chain in { type filter hook input priority 0; tcp dport 80 reject with tcp reset; }; }'",
          );
        // The gateway remembers for some seconds which host has refused a client's port, so each crash gets other ports.
        const crashes = [[web1, "web2", "20000 25000"], [web2, "web1", "32768 60999"]];
        for (const [dead, living, ports] of crashes) {
          await outside.sh(`echo ${ports} >/proc/sys/net/ipv4/ip_local_port_range`);
          await crash(dead);
          assert.equal(await answerers(outside, one.address, { port: 8080 }), living);
          await dead.sh("nft flush ruleset");
        }
        await Promise.all([web1, web2].map(crash));
        assert.equal(await answerers(outside, one.address, { port: 8080 }), "!refused");
        for (const replica of [web1, web2]) await replica.sh("nft flush ruleset");
      },
    );

    await t.step(
      "with --keep-source, replicas see the clients of a published port, whatever the rules",
      async () => {
        for (const host of [one, outside]) {
          await host.sh(`sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0
          ip address add 2001:db8::${host.address.at(-1)}/64 dev eth0 nodad`);
        }
        const sees = (from, to, port, address) =>
          waitFor(`both replicas to see ${address}`, async () => {
            const found = await answers(from, to, { port, seconds: 3 });
            assert.deepEqual(found, ["web1", "web2"].map((name) => `${name} sees ${address}`));
            return true;
          });
        const published = "--port 8000:80 --publish 8080:8000 --publish [::]:8080:8000";
        await addService(one, `${published} --keep-source`);
        await sees(outside, one.address, 8080, outside.address);
        await sees(outside, "2001:db8::1", 8080, "2001:db8::3");
        await sees(client, ip, 8000, client.ip);
        assert.equal(await answerers(client, web2.ip), "web2");
        await assertSettled();
        await one.must("network", "update", "shop", "--default", "deny");
        await two.killAgent();
        await two.restartAgent();
        await sees(outside, two.address, 8080, outside.address);
        await one.must("network", "update", "shop", "--default", "allow");
        await addService(one, published);
        await sees(outside, one.address, 8080, ip);
        assert.doesNotMatch(
          await web2.sh("ip rule; ip -6 rule; ip route show table all"),
          /sport|table 10905/,
        );
      },
    );

    await t.step("a check by HTTPS, with a host name and a timeout", async () => {
      await one.sh(
        `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other \
        -keyout /run/server.pem -out /run/certificate.pem 2>&1; cat /run/certificate.pem >>/run/server.pem`,
      );
      Deno.writeTextFileSync(one.lab.path("/run/https.py"), HTTPS);
      web1.spawn("python3 -S /run/https.py");
      const named = "--port 80 --check-host shop.example --check";
      for (
        const [options, state] of [
          [`${named} https:8443/`, "ready"],
          ["--port 80 --check https:8443/", "check-failed"],
          [`${named} https:8443/slow --check-timeout 10s`, "ready"],
          [`${named} https:8443/slow`, "check-failed"],
          [`${named} http:/`, "ready"],
          [`${named} https:/`, "check-failed"],
        ]
      ) {
        await addService(one, options);
        await hasState(one, "web1", state);
      }
      await waitFor("the cause", async () => /TLS failed/.test((await one.agent("doctor")).stdout));
    });

    await t.step("IPv6 is refused at the first SYN while no replica listens on it", async () => {
      const old = [];
      for (const name of ["old1", "old2"]) {
        old.push(await two.addWorkload(name, ["shop"], { aliases: ["old"] }));
      }
      const service = JSON.parse(
        await one.must(..."service add shop old --port 80 --json".split(" ")),
      );
      await leadsTo("!refused", client, service.ip6, { count: 1 });
      await waitFor("an empty plan", async () => (await one.plan()).length === 0);
      const repeats = () => client.sh("nstat -asz TcpExtTCPSynRetrans | grep Syn");
      const before = await repeats();
      const asked = await request(client, service.ip6);
      assert.deepEqual([asked.every(({ answer }) => answer === "!refused"), await repeats()], [
        true,
        before,
      ]);
    });

    await t.step("bad values are refused with their cause", async () => {
      for (
        const [options, cause] of [
          ["--port 90-80", /must end above its first port/],
          ["--port 80-90 --port 85", /have the same port/],
          ["--port 80-90:8080-8090", /cannot have a different target port/],
          ["--port 80:0", /65535|65,535/],
          ["--port 80:8080 --publish 8080:8080", /is not one of the service's ports/],
          ["--port 80 --check tcp --check-host web", /Add a path/],
          ["--port 80 --check-timeout 5s", /Specify a health check/],
          ["--port 80 --check tcp --check-interval 10ms", /250 ms and 10 minutes/],
          ["--port 80 --check http:/ --check-host http://web", /Expected a host name/],
          ["--port 80 --keep-source", /Add one with --publish/],
          ["--port all --check tcp", /no single TCP port/],
        ]
      ) await assert.rejects(addService(one, options), cause, options);
    });
  }));
