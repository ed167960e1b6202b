// needs: root vxlan nft by-name
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { AGENT, Cluster } from "../lab/cluster/cluster.ts";
import { blocksOf } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { doctorFinds, isWell } from "../lab/sites/doctor.ts";
import { prints } from "./docker_scene.ts";
import { IMAGE_ROOT, startDocker, withRuntimeHosts } from "./runtimes.ts";

const PAGE = "docs/start/from-swarm.md";

/** Like nginx, the proxy resolves its upstream only once. */
const programsOf = ({ name }) => ({
  "my-proxy":
    `until ip=$(nslookup -type=a mail_api. | awk '/^Address: 10/ { print $2; exit }') && [ -n "$ip" ]; do sleep 0.2; done
    exec nc -ll -p 80 -e nc $ip 80`,
  "my-api":
    `until said=$(wget -qO- http://db:5432/); do sleep 0.2; done; echo ${name} $said >/www/index.html; exec httpd -f -h /www`,
  "my-database": "echo rows >/www/index.html; exec httpd -f -p 5432 -h /www",
});

const AWKWARD = `services:
  web:
    image: my-database
    links: ["db:database"]
    mac_address: "02:11:22:33:44:55"
    ports: ["9000:5432", "127.0.0.1:9001:5432"]
  db: { image: my-database }
networks:
  default:
    driver_opts: { com.docker.network.bridge.name: br0, com.docker.network.driver.mtu: 1400 }
    ipam: { config: [{ subnet: 10.42.0.0/24, gateway: 10.42.0.254, aux_addresses: { nas: 10.42.0.9 } }] }
`;

Deno.test("a stack of Swarm on two hosts", (t) =>
  withRuntimeHosts(2, async (_, hosts) => {
    const [one, two] = hosts;
    const type = (host, line) => host.sh(`cd /opt/app; ${line.replace(/^agent/, AGENT)} 2>&1`);
    const file = (host, name) => host.lab.path(`/opt/app/${name}`);
    const answers = (host, get) =>
      host.sh(`for n in $(seq 24); do ${get} || echo failed; done | sort -u | xargs`);
    const eventually = (host, get, line) => prints({ sh: () => answers(host, get) }, get, line);
    for (const host of hosts) {
      await startDocker(host);
      await host.sh("mkdir /opt/app");
      for (const [image, script] of Object.entries(programsOf(host))) {
        Deno.writeTextFileSync(host.lab.path(`${IMAGE_ROOT}/start`), script);
        await host.sh(
          `tar -c -C ${IMAGE_ROOT} . | docker import -c 'CMD ["/bin/sh", "/start"]' -c 'STOPSIGNAL KILL' - ${image}`,
        );
      }
    }

    await t.step("the manual's seven commands run it, and no file is edited", async () => {
      const [[stack], [session]] = [blocksOf(PAGE, "yaml"), blocksOf(PAGE, "console")];
      Deno.writeTextFileSync(file(one, "compose.yaml"), stack);
      assert.equal(session.match(/^host\d# /gm).length, 7);
      const [init, join, ...lines] = session.trim().split("\n");
      // The lab's hosts have no systemd, so the lab runs these two.
      assert.match(init + join, /^host1# agent inithost2# agent join /);
      await Cluster.form(hosts);
      for (const line of lines) {
        const [, number, command] = /^host(\d)# (.*)/.exec(line) ?? [];
        if (command !== undefined) await type(hosts[number - 1], command);
        else {for (const name of line.match(/\S+\.yaml/g)) {
            Deno.copyFileSync(file(one, name), file(two, name));
          }}
      }
      await eventually(two, `curl -s -m 5 ${one.address}:8080`, "host1 rows host2 rows");
      await eventually(one, `curl -s -m 5 ${two.address}:8080`, "host1 rows host2 rows");
      assert.equal(Deno.readTextFileSync(file(one, "compose.yaml")), stack);
      await waitFor("a quiet doctor", () => isWell(one));
    });

    await t.step(
      "a second apply changes nothing, and keeps a check that was added by Swarm's name",
      async () => {
        await type(
          one,
          "agent service add mail_default mail_api --port 80 --check tcp --fail-closed",
        );
        assert.match(await type(one, "agent apply compose.yaml --check"), /2 unchanged/);
        assert.match(
          await type(one, "agent rule add mail_back --from mail_api --to db.mail_back"),
          / api +db /,
        );
        assert.match(await type(one, "agent trace mail_proxy mail_api 80"), /api is a service/);
      },
    );

    await t.step("a drain and a service hold on the replicas' second network, too", async () => {
      await type(one, "agent rule rm mail_back --from mail_api --to db");
      await type(one, "agent service rm mail_back api");
      await doctorFinds(one, /mail-db-1 bypasses the service api/);
      await type(two, "agent service drain mail_api");
      await eventually(one, "docker exec mail-db-1 wget -qO- http://api/", "host1 rows");
      await one.sh("docker network connect mail_default mail-db-1");
      const { items } = await one.socket.get("/v1/networks/mail_default/services");
      for (const name of ["api", "mail_api"]) {
        const ask = `docker exec mail-db-1 nslookup -type=a ${name}. | grep -o '10\\.64.*'`;
        await prints(one, ask, items.find((service) => service.name === "api").ip);
      }
      await waitFor("a quiet doctor", () => isWell(one, /drained/));
    });

    await t.step(
      "Compose takes an override file that removes and replaces, beside the user's own",
      async () => {
        await one.sh("rm /opt/app/*");
        Deno.writeTextFileSync(file(one, "compose.yaml"), AWKWARD);
        Deno.writeTextFileSync(
          file(one, "docker-compose.override.yml"),
          "networks: { default: { labels: { from: override } } }",
        );
        const said = await type(one, "agent apply compose.yaml --services --write-override");
        await type(one, /run: (.*)/.exec(said)[1]);
        const { labels, mtuBytes } = await one.socket.get("/v1/networks/app_default");
        assert.deepEqual([labels, mtuBytes], [{ from: "override" }, 1400]);
        await prints(two, `${AGENT} exec app_default -- curl -s -m 5 database:5432`, "rows");
        await prints(one, `curl -s -m 5 ${two.address}:9000`, "rows");
        await prints(one, "curl -s -m 5 127.0.0.1:9001", "rows");
        await one.sh("sed -i s/9001/9002/ /opt/app/compose.yaml");
        assert.match(
          await type(one, "agent apply compose.yaml"),
          /compose.agent.yaml: no longer matches/,
        );

        await one.sh("echo 'name: staging' >>/opt/app/compose.yaml");
        await assert.rejects(
          type(one, "agent apply compose.yaml --write-override"),
          /Choose one with --project/,
        );
      },
    );

    await t.step("a pruned network comes back, and a removed one does not", async () => {
      await one.sh(
        "docker stop app-web-1 app-db-1; docker network create unused; docker network prune -f",
      );
      await one.sh(
        "docker start app-db-1 && docker stop app-db-1 && docker network create unused && docker network rm app_default",
      );
      assert.equal(
        await one.sh("docker network ls --format '{{.Name}}' | grep -e app_ -e unused"),
        "unused\n",
      );
    });
  }));
