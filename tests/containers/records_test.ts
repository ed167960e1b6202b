// needs: root vxlan nft by-name
// uses: gcc musl-gcc
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { addNamespace, alone, onDisk } from "../e2e/offline/scene.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { COMPOSE, prints, wget } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

/** What the host's own name server answers for any name. */
const OUTSIDE = "203.0.113.5";
const FILE = `
services:
  proxy:
    image: busybox
    stop_signal: KILL
    command: sh -c "echo proxy >/www/index.html; exec httpd -f -h /www"
    networks: { acme: { aliases: ["*.shop.example"] } }
networks:
  acme: { external: true }
`;

const inLab = (name) => fileURLToPath(new URL(`../lab/traffic/${name}`, import.meta.url));

Deno.test("DNS records", (t) =>
  withRuntimeCluster(2, async ({ hosts: [one, two] }, lab) => {
    for (const network of ["acme", "zeta"]) await one.createNetwork(network);
    await one.sh("cp -a /etc /run/etc && mount --bind /run/etc /etc");
    await one.sh(`echo 'nameserver 127.0.0.1' >/etc/resolv.conf
      musl-gcc -static -o /run/getaddrinfo ${inLab("getaddrinfo.c")}; mkdir /run/shop`);
    one.start([Deno.execPath(), "run", "-A", "--quiet", inLab("host_resolver.ts")], {
      output: "null",
    });
    await startDocker(one);
    await one.must("docker", "enable");
    Deno.writeTextFileSync(one.lab.path("/run/shop/compose.yaml"), FILE);
    await one.must("apply", "/run/shop/compose.yaml");
    await one.must("record", "add", "acme", "ERP.shop.example.", "--to", "192.168.7.20,fd00::20");
    await one.sh(`cd /run/shop; ${COMPOSE} up -d 2>&1`);
    const proxy = (await one.sh(
      "docker inspect -f '{{.NetworkSettings.Networks.acme.IPAddress}}' $(docker ps -q)",
    )).trim();
    const on = (network) => ({ sh: (line) => one.must("exec", network, "--", "sh", "-c", line) });
    let client = await addNamespace(two, "client", "acme", "--name", "client");
    const dig = (question) =>
      `dig +short +tries=1 +time=3 @${client.attachment.dns.nameservers[0]} ${question}`;

    await t.step("dig resolves them on another host, by UDP and TCP", async () => {
      await prints(client, dig("a.shop.example"), proxy);
      await prints(client, dig("+tcp A.b.Shop.example."), proxy);
      await prints(client, dig("erp.shop.example"), "192.168.7.20");
      await prints(client, dig("erp.shop.example AAAA"), "fd00::20");
    });

    await t.step("glibc and musl resolve them, but only on their network", async () => {
      const both = (name) =>
        `echo $(getent ahostsv4 ${name} | sed -n '1s/ .*//p') $(/run/getaddrinfo ${name} | sort -u)`;
      await prints(on("acme"), both("a.shop.example"), `${proxy} ${proxy}`);
      await prints(on("acme"), both("erp.shop.example"), "192.168.7.20 192.168.7.20 fd00::20");
      await prints(on("acme"), both("shop.example"), `${OUTSIDE} ${OUTSIDE}`);
      await prints(on("zeta"), both("a.shop.example"), `${OUTSIDE} ${OUTSIDE}`);
    });

    await t.step(
      "a container reaches the proxy by a wildcard, and a trace follows it",
      async () => {
        await prints(
          one,
          `docker run --rm --network acme busybox ${wget("a.shop.example")}`,
          "proxy",
        );
        const traced = await one.must("trace", "client", "a.shop.example", "80");
        assert.match(traced, /the DNS record \*\.shop\.example points to shop_proxy/);
      },
    );

    await t.step("they work after a restart and after a boot without a manager", async () => {
      await one.must("record", "add", "acme", "erp.shop.example", "--to", "192.168.7.21");
      await onDisk([two], "192.168.7.21", "client");
      await one.killAgent();
      await two.killAgent("TERM");
      two.startAgent();
      await prints(client, dig("erp.shop.example"), "192.168.7.21");
      await two.killAgent();
      await powerCycle(lab, two);
      two.startAgent();
      await alone(two);
      client = await addNamespace(two, "client", "acme", "--name", "client");
      await prints(client, dig("erp.shop.example"), "192.168.7.21");
      await prints(client, dig("a.shop.example"), proxy);
      await one.restartAgent();
    });
  }));
