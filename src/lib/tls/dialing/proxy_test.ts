// uses: openssl
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { parseNamedAddress } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { Dialer, fetchRootUnverified, proxyStatus, useProxy } from "../mod.ts";
import { clock, eventually, listen, TestCluster } from "../testing/cluster.ts";
import { parseProxy } from "./proxy_setting.ts";
import { sightManager } from "./sighting.ts";

const cluster = await TestCluster.create();
const [manager, worker] = [await cluster.card("manager"), await cluster.card("worker")];

/** A manager, and a proxy that gives this answer, or none. After 200 it leads every name to the manager. */
async function behindProxy(
  answer: string | null,
  { login = "", exceptions = "", time = new HandClock(), onwardPort = 0 } = {},
) {
  const listener = await listen(cluster, manager.identity);
  const [requests, sockets] = [[] as string[], [] as Socket[]];
  const proxy = createServer((socket) => {
    sockets.push(socket.on("error", () => {}));
    socket.once("data", (request) => {
      requests.push(`${request}`);
      if (answer === null) return;
      socket.write(`${answer}\r\n\r\n`);
      if (!answer.includes("200")) return;
      const onward = connect(onwardPort || listener.port, "127.0.0.1").on("error", () => {});
      sockets.push(onward);
      socket.pipe(onward).pipe(socket);
    });
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const url = `${login}127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const ports = { clock: time, isNear: () => false };
  useProxy({ url, exceptions }, ports);
  const lookUp = (name: string) => Promise.resolve(name === "near.test" ? ["127.0.0.1"] : []);
  const dialer = new Dialer({ identity: worker.identity, trust: cluster.trust, clock, lookUp });
  return {
    requests,
    time,
    root: (port = listener.port) =>
      fetchRootUnverified({ address: `127.0.0.1:${port}`, timeoutMs: 60_000, clock }),
    port: listener.port,
    get: (address: string) => dialer.request({ address, method: "GET", path: "/" }),
    stopManager: () => listener.close(),
    [Symbol.asyncDispose]: async () => {
      useProxy(null, ports);
      dialer.closeAll();
      for (const socket of sockets) socket.destroy();
      await Promise.all([listener.close(), once(proxy.close(), "close")]);
    },
  };
}

Deno.test("the proxy gets the name and the password, and the manager is still verified", async () => {
  await using scene = await behindProxy("HTTP/1.0 200 OK", { login: "Aladdin:open%20sesame@" });
  assert.equal((await scene.get("far.test:443")).peer.id, manager.id);
  await fetchRootUnverified({ address: "far.test:443", timeoutMs: 10_000, clock });
  // The example of RFC 7617, section 2.
  const request = "CONNECT far.test:443 HTTP/1.1\r\nHost: far.test:443\r\n" +
    "Proxy-Authorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n\r\n";
  assert.deepEqual(scene.requests, [request, request, request]);
});

Deno.test("the addresses of a name in NO_PROXY are dialled directly", async () => {
  await using scene = await behindProxy("HTTP/1.0 200 OK", { exceptions: "other, .test" });
  assert.equal((await scene.get(`near.test:${scene.port}`)).peer.id, manager.id);
  assert.deepEqual(scene.requests, []);
});

Deno.test("after a refusal the manager is dialled directly; if that fails, the error is the proxy's", async () => {
  for (
    const [answer, words] of [
      ["HTTP/1.1 407 Who", /the proxy \S+ requires a different user or password/],
      ["HTTP/1.1 403 No", /refused the connection \(403\)\. Many proxies allow only port 443/],
      ['HTTP/1.1 407 Who\r\nProxy-Authenticate: NTLM, Basic realm="a, b"', /a different user/],
      [
        'HTTP/1.1 407 Who\r\nproxy-authenticate: NTLM\r\nProxy-Authenticate: Digest realm="a, Basic b", qop=auth',
        /offers only NTLM and Digest,/,
      ],
      ["SSH-2.0", /does not speak HTTP/],
    ] as const
  ) {
    await using scene = await behindProxy(answer);
    const root = () =>
      fetchRootUnverified({ address: `127.0.0.1:${scene.port}`, timeoutMs: 10_000, clock });
    await root();
    await scene.stopManager();
    await assert.rejects(root(), words);
    await assert.rejects(scene.get(`127.0.0.1:${scene.port}`), words);
  }
});

Deno.test("NO_PROXY has names, domains, addresses, prefixes and ports", () => {
  const excepts = (exceptions: string, address: string) =>
    parseProxy({ url: "proxy", exceptions }).excepts(parseNamedAddress(address, 443));
  for (const entry of ["*", "b.test", ".b.test", "*.b.test", "A.B.test:443", "x,, a.b.test."]) {
    assert(excepts(entry, "a.b.test"), entry);
  }
  for (const entry of ["", "ab.test", "a.b.test:80", "x.a.b.test", "192.0.2.0/24"]) {
    assert(!excepts(entry, "a.b.test"), entry);
  }
  for (const entry of ["192.0.2.7", "192.0.2.1/24", "192.0.2.7:443"]) {
    assert(excepts(entry, "192.0.2.7"), entry);
  }
  for (const entry of ["2.7", "192.0.2.0/30", "192.0.2.0/99", "::/0"]) {
    assert(!excepts(entry, "192.0.2.7"), entry);
  }
  for (const entry of ["2001:db8::/32", "[2001:DB8::1]:443", "2001:db8::1"]) {
    assert(excepts(entry, "[2001:db8::1]"), entry);
  }
});

Deno.test("a URL that is not understood is refused without its password", () => {
  for (const url of ["socks5://a:secret@proxy", "https://a:secret@proxy", "a:secret/1@proxy"]) {
    assert.throws(
      () => parseProxy({ url, exceptions: "" }),
      ({ message }) => /HTTPS_PROXY is not/.test(message) && !message.includes("secret"),
    );
  }
});

Deno.test("DOMAIN\\user is a user", () => {
  const { user, authorization } = parseProxy({
    url: "http://CORP\\staff:a\\b@proxy",
    exceptions: "",
  });
  assert.deepEqual([user, authorization], ["CORP\\staff", `Basic ${btoa("CORP\\staff:a\\b")}`]);
});

Deno.test("a silent proxy delays the first connection by a second, and the next ones not at all", async () => {
  await using scene = await behindProxy(null);
  const first = scene.root();
  await eventually(() => scene.requests.length === 1);
  scene.time.pass(1_000);
  await first;
  await scene.root();
  assert.equal(proxyStatus()?.problem, "timed out");
});

Deno.test("a search hears that the proxy has accepted the connection, and a time-out names the proxy", async () => {
  await using scene = await behindProxy(null);
  const [address, ended] = [`127.0.0.1:${scene.port}`, new AbortController()];
  const { clusterId } = cluster.trust;
  const onConnected = () => queueMicrotask(() => ended.abort());
  await assert.rejects(
    sightManager(address, { clusterId, identity: null, signal: ended.signal, onConnected }),
    /closed before the response was complete/,
  );
  await assert.rejects(
    fetchRootUnverified({ address, timeoutMs: 1, clock }),
    /through the proxy 127/,
  );
});

Deno.test("a refused password is sent once, and again after pauses that double", async () => {
  await using scene = await behindProxy("HTTP/1.1 407 Who", { login: "staff:secret@" });
  const sentAfter = async (minutes: number) => {
    scene.time.pass(minutes * 60_000);
    await Promise.all([scene.root(), scene.root(), scene.root()]);
    return scene.requests.length;
  };
  for (const [minutes, sent] of [[0, 1], [1, 1], [1, 2], [3, 2], [1, 3]]) {
    assert.equal(await sentAfter(minutes), sent);
  }
  assert.equal(proxyStatus()?.passwordRefused, true);
  assert.doesNotMatch(JSON.stringify(proxyStatus()), /secret/);
});

Deno.test("a proxy that opens TLS is named, with the issuer of its certificate", async () => {
  const { stdout } = await new Deno.Command("openssl", {
    args: "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /O=Firewall"
      .split(" "),
  }).output();
  const pem = new TextDecoder().decode(stdout);
  const inspector = createTlsServer(
    { key: pem, cert: pem },
    (socket) => socket.on("error", () => {}).resume(),
  )
    .listen(0, "127.0.0.1");
  await once(inspector, "listening");
  try {
    const onwardPort = (inspector.address() as AddressInfo).port;
    await using scene = await behindProxy("HTTP/1.1 200 OK", { onwardPort });
    for (const address of ["far.test:443", `127.0.0.1:${scene.port}`]) {
      await assert.rejects(
        scene.get(address),
        /through the proxy \S+ and was issued by "O=Firewall"/,
      );
    }
  } finally {
    await once(inspector.close(), "close");
  }
});
