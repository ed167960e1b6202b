// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { alone } from "../e2e/offline/scene.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { COMPOSE, prints, serve, wget } from "./docker_scene.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const SERVICES = `
x-page: &page
  image: busybox
  stop_signal: KILL
  command: sh -c "hostname >/www/index.html; exec httpd -f -h /www"
services:
  api: { <<: *page, hostname: api }
  client: { <<: *page, networks: [default, back] }
  dns:
    <<: *page
    hostname: dns
    networks: { back: { ipv4_address: 10.42.0.2, ipv6_address: "fd42::2" } }
networks:
`;
const back = (driver, ipam) =>
  `  back:
    driver: ${driver}
    internal: true
    enable_ipv6: true
    labels: [tier=db]
    ipam:
      driver: ${ipam}
      config:
        - { subnet: "\${NET}.0/24", ip_range: "\${NET}.128/25", gateway: "\${NET}.1" }
        - { subnet: "fd42::/64" }
`;
const HAND = "docker network create -d agent --ipam-driver agent --ipam-opt network=";

Deno.test("a Compose file on two hosts", (t) =>
  withRuntimeCluster(2, async ({ hosts }) => {
    const [one, two] = hosts;
    const write = (text) => {
      for (const { lab } of hosts) Deno.writeTextFileSync(lab.path("/run/mail/compose.yaml"), text);
    };
    const compose = (host, args) => host.sh(`cd /run/mail; ${COMPOSE} ${args} 2>&1`);
    const network = (name) => one.socket.get(`/v1/networks/${name}`);
    const refusal = (host, script) => host.sh(`! { ${script}; } 2>&1`);
    for (const host of hosts) {
      await startDocker(host);
      await host.must("docker", "enable");
      await host.sh("mkdir /run/mail; echo NET=10.42.0 >/run/mail/.env");
    }
    const edited = `${SERVICES}${back("agent", "agent")}  default:
    driver: agent
    ipam: { driver: agent, config: [{ subnet: 10.64.0.0/24 }] }
`;

    await t.step("apply makes its networks, and prints the edits until they are made", async () => {
      write(SERVICES + back("overlay", "default"));
      const { edits } = JSON.parse(await one.must("apply", "/run/mail/compose.yaml", "--json"));
      assert.deepEqual(edits.sort(), [
        "networks.back.driver: agent",
        "networks.back.ipam.driver: agent",
        "networks.default.driver: agent",
        "networks.default.ipam.config: add { subnet: 10.64.0.0/24 }",
        "networks.default.ipam.driver: agent",
      ]);
      const { subnet, ipRange, subnet6, internal, labels } = await network("mail_back");
      assert.deepEqual([subnet, ipRange, subnet6, internal, labels], [
        "10.42.0.0/24",
        "10.42.0.128/25",
        "fd42::/64",
        true,
        { tier: "db" },
      ]);
      write(edited);
      await one.must("apply", "/run/mail/compose.yaml", "--check");
    });

    await t.step(
      "containers find each other by the names of Compose and Swarm, and fixed addresses stay free",
      async () => {
        await compose(two, "up -d client");
        await compose(one, "up -d api dns");
        for (const name of ["api", "api.mail_default", "mail_api", "tasks.mail_api"]) {
          await prints({ sh: (line) => compose(two, `exec -T client ${line}`) }, wget(name), "api");
        }
        for (const address of ["10.42.0.2", "[fd42::2]"]) {
          await prints(
            { sh: (line) => compose(two, `exec -T client ${line}`) },
            wget(address),
            "dns",
          );
        }
        const addresses = await compose(two, "exec -T client ip -o address");
        assert.match(addresses, /10\.42\.0\.128\/24[^]*fd42::80\/64/);
        const { ip } = JSON.parse(
          await one.must("service", "add", "mail_default", "api", "--port", "80", "--json"),
        );
        await waitFor("the virtual IP", async () =>
          (await compose(two, "exec -T client ping -c1 -W1 mail_api || true")).includes(ip));
      },
    );

    await t.step("containers that start at once get the IPv6 addresses of their own", async () => {
      await two.sh(
        "for n in 1 2 3 4 5 6; do docker run -d --stop-signal KILL -l many --network mail_back busybox sleep 99 & done; wait",
      );
      const format =
        "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}}{{end}}";
      const lines = (await two.sh(`docker inspect -f '${format}' $(docker ps -qf label=many)`))
        .trim().split("\n");
      assert.equal(lines.length, 6);
      for (
        const [ip, ip6] of lines.map((line) =>
          line.split(" ")
        )
      ) {
        assert.equal(ip6, `fd42::${Number(ip.split(".")[3]).toString(16)}`);
      }
      await two.sh("docker rm -f $(docker ps -qf label=many)");
      assert.match(
        await refusal(
          two,
          "docker run --rm --network mail_back --ip 10.42.0.9 --ip6 fd42::7 busybox true",
        ),
        /10.42.0.9 has fd42::9/,
      );
    });

    await t.step(
      "down on one host disturbs no other, and an option that is not fulfilled is refused",
      async () => {
        await compose(two, "down");
        write(`${edited}    driver_opts: { encrypted: "" }\n`);
        assert.match(
          await refusal(two, `cd /run/mail; ${COMPOSE} up -d client`),
          /mail_default is not encrypted/,
        );
        write(`${edited}    internal: true\n`);
        assert.match(
          await refusal(two, `cd /run/mail; ${COMPOSE} up -d client`),
          /mail_default is not internal/,
        );
        write(edited);
        await compose(two, "up -d client");
        await prints(
          { sh: (line) => compose(two, `exec -T client ${line}`) },
          wget("mail_api"),
          "api",
        );
      },
    );

    await t.step("it comes up again after a restart of the agent without a leader", async () => {
      // The line goes first: while a leader answers, a removed container loses its endpoints.
      await two.sh(
        "nft 'table ip cut { chain out { type filter hook output priority 0; tcp dport 7443 reject; }; }'",
      );
      await compose(two, "down");
      await two.killAgent();
      two.startAgent();
      await alone(two);
      await compose(two, "up -d client");
      await prints(
        {
          sh: (line) => compose(two, `exec -T client ${line}`),
        },
        wget("mail_api"),
        "api",
      );
      await two.sh("nft delete table ip cut");
      await two.ready();
    });

    await t.step(
      "docker network create makes a network on a manager, and a worker is told the command",
      async () => {
        assert.match(await refusal(two, `${HAND}vault vault`), /agent network create vault/);
        assert.match(await refusal(one, `${HAND}vault -o secure=1 vault`), /no option "secure"/);
        await one.sh(
          `${HAND}vault -o encrypted -o com.docker.network.driver.mtu=1300 --internal --ipv6 vault`,
        );
        const { encrypted, internal, mtuBytes, subnet6 } = await network("vault");
        assert.deepEqual([encrypted, internal, mtuBytes, typeof subnet6], [
          true,
          true,
          1300,
          "string",
        ]);
        await one.sh(`${HAND}lab lab`);
        await serve(one, "page", "--network lab");
        await prints(two, `docker run --rm --network lab busybox ${wget("page")}`, "page");
        await prints(one, "docker network ls -qf name=^lab$ | wc -l", "1");
      },
    );

    await t.step("no subnet cuts off a bridge, whichever comes first", async () => {
      await two.sh("docker network create --subnet 172.30.0.0/24 old");
      await serve(two, "blog", "--network old");
      const create = ["network", "create", "new", "--subnet", "172.30.0.0/24"];
      assert.match(
        (await one.agent(...create)).stderr.replaceAll(/\s+/g, " "),
        /host2 has a route to 172.30.0.0\/24 via br-.*Docker's network/,
      );
      await one.must(...create, "--force");
      await waitFor(
        "doctor to name it",
        async () => /Docker's\s+network\s+old\s+has/.test((await one.agent("doctor")).stdout),
      );
      assert.match(
        await refusal(two, "docker run --rm --network new busybox true"),
        /network old has 172.30.0.0\/24/,
      );
      await prints(two, `docker run --rm --network old busybox ${wget("blog")}`, "blog");
      await one.must("network", "create", "next", "--subnet", "172.19.0.0/24");
      await waitFor("the block", () => two.sh("ip route | grep 'unreachable 172.19.0.0'"));
      await prints(
        two,
        "docker network create later >/dev/null; docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' later",
        "172.20.0.0/16",
      );
    });
  }));
