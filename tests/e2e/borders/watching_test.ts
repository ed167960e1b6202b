// needs: root vxlan nft by-name
// uses: nginx unbound musl-gcc javac
/** `WATCHING_SEED` chooses the mix. */
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../../lab/cluster/cluster.ts";
import { ROOT } from "../../lab/cluster/examples.ts";
import { unpackedTree } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Prng } from "../../sim/raft/prng.ts";
import { Scene } from "./scene.ts";

const SEED = Number(Deno.env.get("WATCHING_SEED") ?? 74);
const GET = "curl -fsS -m 5 --noproxy '*' -o /dev/null";
const RETRY = `${GET} --retry 20 --retry-connrefused --retry-delay 1`;
const UNBOUND = "unbound+libevent-2.1-7+libprotobuf-c1";

const FILES = {
  "Fetch.java": `class Fetch { public static void main(String[] a) throws Exception {
    new java.net.URL(a[0]).openConnection(java.net.Proxy.NO_PROXY).getInputStream().close(); } }`,
  "apt.conf":
    `Dir::Etc "/run/mix"; Dir::State "/run/mix"; Dir::Cache "/run/mix"; APT::Sandbox::User "root";
    Acquire::Retries "0"; Acquire::http { Timeout "5"; Proxy "DIRECT"; };\n`,
  "talk.py": `import socket, sys, time
link = socket.create_connection((sys.argv[1], 7))
for _ in range(3000):
    link.send(b"x"); link.recv(1); open("/run/mix/alive", "w").close(); time.sleep(0.2)`,
};

const OUTSIDE = `
import http.server, socket, socketserver, threading
class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while self.request.recv(1): self.request.send(b"x")
for port, handler in ((7, Echo), (80, http.server.SimpleHTTPRequestHandler), (8080, http.server.SimpleHTTPRequestHandler)):
    threading.Thread(target=socketserver.ThreadingTCPServer(("", port), handler).serve_forever).start()`;

/** Each makes a script that fetches a page from a name and a port. */
function clientsOf(nginx, unbound) {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((one) =>
    `${one}_temp_path /run/mix;`
  ).join(" ");
  const via = (question, field) => (name, port) =>
    `${GET} $(dig +short ${question}${name} | cut -d' ' -f${field}):${port}`;
  return {
    curl: (name, port) => `${GET} ${name}:${port}`,
    musl: (name, port) =>
      `${GET} $(/run/mix/musl ${name} | grep -o '203[0-9.]*' | head -n 1):${port}`,
    java: (name, port) =>
      `java -Xshare:auto -XX:TieredStopAtLevel=1 -cp /run/mix Fetch http://${name}:${port}/`,
    srv: via("SRV _mongodb._tcp.", 4),
    mx: via("MX ", 2),
    apt: (name) =>
      `echo 'deb [trusted=yes] http://${name}/ ./' >/run/mix/sources.list
      APT_CONFIG=/run/mix/apt.conf apt-get -qq update --error-on=any`,
    nginx: (name, port) =>
      `echo 'daemon off; master_process off; pid /run/mix/pid; events {} http { access_log off; ${temporary}
        server { listen 80; location / { proxy_connect_timeout 5; proxy_pass http://${name}:${port}; } } }' >/run/mix/nginx.conf
      ${nginx} -e stderr -c /run/mix/nginx.conf & trap "kill $!" EXIT; ${RETRY} 127.0.0.1`,
    unbound: (name, port) =>
      `echo "server: port: 5353 username: \\"\\" chroot: \\"\\" directory: \\"\\" pidfile: \\"\\" use-syslog: no do-ip6: no
        module-config: iterator forward-zone: name: . forward-addr: 10.64.0.1" >/run/mix/unbound.conf
      LD_LIBRARY_PATH=$(echo ${
        unbound.replace("sbin/unbound", "lib/*-gnu")
      }) ${unbound} -d -c /run/mix/unbound.conf & trap "kill $!" EXIT
      for try in $(seq 100); do ss -Hlun | grep -q 5353 && break; sleep 0.1; done
      ${GET} $(dig +short -p 5353 @127.0.0.1 ${name} | grep ^203.0):${port}`,
  };
}

Deno.test(`what count does not list, deny does not break (seed ${SEED})`, () =>
  withHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, manager, outside } = scene;
    const random = new Prng(SEED);
    const clients = clientsOf(
      await unpackedTree("--program", "nginx", "usr/sbin/nginx"),
      await unpackedTree("--program", UNBOUND, "usr/sbin/unbound"),
    );
    await host.sh("mkdir -p /run/mix/lists/partial");
    for (const [name, text] of Object.entries(FILES)) {
      Deno.writeTextFileSync(host.lab.path(`/run/mix/${name}`), text);
    }
    await host.sh(
      `cd /run/mix; javac Fetch.java; musl-gcc -static -o musl ${ROOT}tests/lab/traffic/getaddrinfo.c`,
    );
    outside.start([
      "sh",
      "-c",
      'mkdir /run/www; cd /run/www; : >Packages; exec python3 -c "$0"',
      OUTSIDE,
    ], { output: "null" });
    await waitFor("the outside", () => host.sh(`${GET} 203.0.113.1:8080`));
    // Few addresses, so that names share them. A rule allows the last two.
    const jobs = [...Object.keys(clients), ...Object.keys(clients)].map((client) => {
      const last = random.pick([20, 21, 22, 23, 64, 65]);
      const name = `203-0-113-${last}.${random.pick(["a", "b", "alias"])}.example.${
        random.pick(["com", "org"])
      }`;
      const port = client === "apt" ? 80 : random.pick([80, 8080]);
      return {
        workload: random.pick(["job", "cron", "sync"]),
        last,
        port,
        script: clients[client](name, port),
      };
    });
    jobs.push({
      workload: "job",
      last: 24,
      port: 80,
      script: clients.curl("nas-203-0-113-24", 80),
    });
    const run = ({ workload, script }) =>
      host.must("exec", "shop", "--name", workload, "--", "sh", "-ec", script);
    const talks = async () => {
      await host.sh("rm -f /run/mix/alive");
      await waitFor("the open connection", () => host.sh("ls /run/mix/alive"));
    };

    await scene.change(
      "network update shop --egress allow",
      "rule add shop --from any --to outside:203.0.113.64/28",
    );
    host.start([
      AGENT,
      "exec",
      "shop",
      "--name",
      "pool",
      "--",
      "python3",
      "/run/mix/talk.py",
      "203-0-113-30.example.com",
    ], { output: "null" });
    await talks();
    await scene.change("network update shop --egress count");
    for (const job of jobs) await run(job);
    await scene.prints(
      "rule ls shop",
      /--from pool --to outside:203-0-113-30.example.com --port 7/,
    );
    await host.killAgent("TERM");
    await host.restartAgent();
    const { refused } = await manager.socket.get("/v1/networks/shop/rules/counts");
    await scene.change(
      ...refused.map(({ command }) => command.replace(/^agent /, "")),
      "network update shop --egress deny",
    );

    const capture = await scene.capture();
    for (const job of jobs.toReversed()) await run(job);
    await talks();
    for (
      const [to, error] of [["203-0-113-40.secret.example.com", /Could not resolve host/], [
        "203.0.113.41",
        /Connection timed out/,
      ]]
    ) {
      await assert.rejects(run({ workload: "job", script: `${GET} -m 1 ${to}` }), error);
    }
    const used = jobs.map(({ last, port }) => `(dst 203.0.113.${last} and dst port ${port})`);
    const expected = [...new Set(used), "dst port 7", "udp port 53", "icmp"].join(" or ");
    assert.deepEqual(
      await scene.arrived(capture, `dst net 203.0.113.0/24 and not (${expected})`),
      [],
    );
    assert.equal(await capture.contains("secret"), false);
  }));
