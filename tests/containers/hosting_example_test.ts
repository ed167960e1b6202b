// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { Cluster } from "../lab/cluster/cluster.ts";
import { blocksOf, copyExample, ROOT } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE, prints, serve } from "./docker_scene.ts";
import { importTraefik } from "./proxy_scene.ts";
import { startDocker, withRuntimeHosts } from "./runtimes.ts";

const LOAD = `python3 -S ${ROOT}tests/lab/traffic/connections.py`;
const [PARTNER, FIXED] = ["203.0.113.10", "198.51.100.7"];
/** The lab's name server takes the address from the name. */
const OUTSIDE_NAME = "198-18-0-1.example.org";

Deno.test("the example of hosting", (t) =>
  withRuntimeHosts(3, async (_, [first, second, outside]) => {
    const hosts = [first, second];
    // The outside is the hosts' router and name server, a partner, and the visitors. It answers no query for "slow".
    await outside.sh(`set -e
      for a in ${PARTNER} 198.18.0.1; do ip address add $a/32 dev lo; done
      ip route add ${FIXED} via ${second.address}
      nft 'table ip slow { chain input { type filter hook input priority 0; udp dport 53 @th,160,40 0x04736c6f77 counter drop; }; }'
      mkdir -p /run/www/cgi-bin; cd /run/www/cgi-bin
      printf '#!/bin/sh\\nprintf "\\\\r\\\\n$REMOTE_ADDR"\\n' >peer; chmod +x peer
      mount --bind /run/www /run/www; mount -o remount,bind,exec /run/www`);
    for (
      const line of [
        `python3 ${ROOT}tests/e2e/borders/name_server.py ${outside.address}`,
        `${LOAD} serve 7000`,
        "busybox httpd -f -p 0.0.0.0:80 -h /run/www",
      ]
    ) outside.start(line.split(" "), { output: "null" });
    for (const host of hosts) {
      await host.sh(`set -e
        ip route replace default via ${outside.address}
        echo nameserver ${outside.address} >/run/outside.conf
        file=$(readlink -m /etc/resolv.conf)
        [ -e $file ] || install -D /dev/null $file
        mount --bind /run/outside.conf $file`);
    }
    await Cluster.form(hosts);
    await second.sh(`ip address add ${FIXED}/32 dev eth0`);
    for (const host of hosts) await startDocker(host);
    await importTraefik(first);
    const begins = new Map();
    for (const host of hosts) begins.set(host, await copyExample(host, "hosting"));
    for (const [at, block] of blocksOf("examples/hosting/README.md").entries()) {
      const host = hosts[at % 2];
      await host.sh(`${begins.get(host)}docker() { shift; ${COMPOSE} "$@"; }\n${block}`);
    }
    const containerOf = (customer) => `$(docker ps -qf name=${customer}-web)`;
    const get = (customer, url) =>
      `docker exec ${containerOf(customer)} timeout 10 wget -qO- http://${url}`;
    const visit = (customer) =>
      outside.sh(
        `curl -fsS -m 10 -H 'Host: shop.${customer}.example' http://${first.address}:8080/`,
      );

    await t.step("each wildcard leads through the proxy to its customer's replicas", async () => {
      for (const customer of ["acme", "zeta"]) {
        const seen = new Set();
        await waitFor("both replicas", async () => seen.add(await visit(customer)).size === 2);
        for (const host of hosts) seen.add(await host.sh(get(customer, `a.b.${customer}.example`)));
        assert.deepEqual([...seen].map((one) => one.split(" ")[0]), [customer, customer]);
      }
      await assert.rejects(first.sh(get("acme", "shop.zeta.example")), /bad address/);
    });

    await t.step("a customer's labels and names reach nothing of the other's", async () => {
      const labels = [
        "traefik.enable=true",
        "traefik.http.routers.mine.rule=Host(`shop.zeta.example`)",
        "traefik.http.routers.mine.priority=9999",
        "traefik.http.services.zeta_web.loadbalancer.server.port=80",
      ].map((label) => `-l '${label}'`).join(" ");
      await serve(second, "zeta_web", `--network acme --expose 80 ${labels}`);
      // Traefik has read that container once it uses a later one.
      await serve(
        second,
        "later",
        "--network zeta -l traefik.enable=true -l traefik.http.services.zeta_web.loadbalancer.server.port=80",
      );
      await waitFor("the later container", async () => await visit("zeta") === "later\n");
      for (let turn = 0; turn < 8; turn++) assert.match(await visit("zeta"), /^(zeta |later)/);
      await second.sh("docker rm -f zeta_web later");
      await waitFor("its end", async () => {
        for (let turn = 0; turn < 4; turn++) assert.match(await visit("zeta"), /^zeta /);
        return true;
      });
    });

    await t.step("the partner sees the fixed address, but only from zeta", async () => {
      for (const host of hosts) await prints(host, get("zeta", `${PARTNER}/cgi-bin/peer`), FIXED);
      await prints(first, get("acme", `${PARTNER}/cgi-bin/peer`), first.address);
    });

    await t.step("while acme leaks connections and lookups, zeta loses no request", async () => {
      const inAcme = `nsenter -n -t $(docker inspect -f '{{.State.Pid}}' ${containerOf("acme")})`;
      for (const host of hosts) {
        for (
          const line of [
            `exec ${inAcme} ${LOAD} leak 198.18.0.1 7000 300 120`,
            `exec ${inAcme} ${LOAD} lookups 127.0.0.11 200 120`,
          ]
        ) host.start(["sh", "-c", line], { output: "null" });
      }
      const openFrom = async ({ address }) =>
        Number(await outside.sh(`ss -Htn state established sport = 7000 dst ${address} | wc -l`));
      const useZeta = async () => {
        assert.match(await visit("zeta"), /^zeta /);
        for (const host of hosts) {
          assert.match(await host.sh(get("zeta", "api.zeta.example")), /^zeta /);
          assert.equal(await host.sh(get("zeta", `${OUTSIDE_NAME}/cgi-bin/peer`)), host.address);
          assert.equal(await host.sh(get("zeta", `${PARTNER}/cgi-bin/peer`)), FIXED);
        }
      };
      await useZeta();
      await waitFor("doctor's notices", async () => {
        const { stdout } = await first.agent("doctor", "--json");
        assert.doesNotMatch(stdout, /zeta has reached/);
        for (const { name } of hosts) {
          assert.match(
            stdout,
            new RegExp(`acme has reached its --max-connections of 1000 on ${name}`),
          );
        }
        return true;
      }, 60_000);
      for (let turn = 0; turn < 5; turn++) await useZeta();
      for (const host of hosts) {
        // Docker's resolver sends outside lookups from the container, so they take a part of the limit.
        const open = await openFrom(host);
        assert(open > 0 && open <= 1000, `${open} connections from ${host.name}`);
      }
      assert.match(await outside.sh("nft list table ip slow"), /packets \d{3,}/);
    });
  }));
