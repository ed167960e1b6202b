// needs: root netns vxlan nft by-name
// uses: prometheus
import assert from "node:assert/strict";
import { blocksOf } from "../lab/cluster/examples.ts";
import { unpackedTree } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { formCluster, withSystemdLab } from "../lab/systemd/lab.ts";

/** As a distribution's package has it. */
const UNIT = `[Service]
User=nobody
RuntimeDirectory=prometheus
ExecStart=/usr/local/bin/prometheus --config.file=/etc/prometheus.yml --storage.tsdb.path=/run/prometheus
[Install]
WantedBy=multi-user.target
`;
const CONFIGURATION = `scrape_configs:
  - job_name: web
    scrape_interval: 2s
    docker_sd_configs:
      - { host: "unix:///run/discovery/docker.sock", refresh_interval: 2s, filters: [{ name: name, values: [web] }] }
`;
const SERVER = "sh -c 'echo hits 1 >/tmp/metrics; exec httpd -f -h /tmp'";

Deno.test("a Prometheus without root, and a proxy with --mount, read their sockets after a boot", () =>
  withSystemdLab(async (lab) => {
    const host = await lab.addHost(1, { hasDocker: true });
    await formCluster(host);
    await host.copy(
      await unpackedTree("--program", "prometheus", "usr/bin/prometheus"),
      "/usr/local/bin/prometheus",
    );
    await host.write("/etc/prometheus.yml", CONFIGURATION);
    await host.write("/etc/systemd/system/prometheus.service", UNIT);
    await host.sh("mkdir /etc/systemd/system/prometheus.service.d");
    const [override] = blocksOf("docs/attach/proxies.md", "ini");
    await host.write("/etc/systemd/system/prometheus.service.d/override.conf", override);
    const run = "docker run -d --restart always --stop-signal KILL --network proxy";
    await host.sh(
      `agent network create proxy --share-labels prometheus; agent docker enable; agent host attach proxy
      chmod 755 /usr/local/bin/prometheus; systemctl daemon-reload; systemctl enable --now prometheus
      ${run} --name web --expose 80 busybox ${SERVER}
      mkdir -p /run/agent/proxies/edge
      ${run} --name edge --mount type=bind,src=/run/agent/proxies/edge,dst=/discovery,readonly busybox sleep 9999`,
    );
    const bothWork = async () => {
      await waitFor("a scrape", async () => {
        const { data } = JSON.parse(
          await host.sh("curl -fsS http://127.0.0.1:9090/api/v1/targets"),
        );
        assert.deepEqual(data.activeTargets.map(({ health }) => health), ["up"]);
        return true;
      });
      await waitFor(
        "the proxy's socket",
        () => host.sh("docker exec edge test -S /discovery/docker.sock"),
      );
    };
    await bothWork();
    await host.reboot();
    await bothWork();
    assert.equal(await host.sh("systemctl --failed --no-legend"), "");
  }));
