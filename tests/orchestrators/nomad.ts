/**
 * Nomad on the hosts of a lab, set up as docs/attach/nomad.md says. The first host is its server, and all are its clients.
 *
 * @module
 */
import assert from "node:assert/strict";
import { startDocker } from "../containers/runtimes.ts";
import type { Cluster, ClusterHost } from "../lab/cluster/cluster.ts";
import { startDockerd } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab, TestProcess } from "../lab/hosts.ts";
import { IMAGE_ROOT, programs, reboot, SERVE, startDaemon, writeFile } from "./lab.ts";

/** Nomad pulls an image whose tag is `latest`. */
const IMAGE = "lab/nomad:1";
const CONFIGURATION = "/etc/nomad.hcl";

/** A group with one task, which runs the image's web server and answers as `JOB/GROUP`. */
export interface Group {
  /** By default `docker`. */
  readonly driver?: "docker" | "raw_exec";
  /** It runs only there. */
  readonly host?: ClusterHost;
  /** HCL for its block `network`. */
  readonly ports?: string;
  /** HCL for its own block. */
  readonly more?: string;
}

/** An allocation that runs. */
export interface Allocation {
  readonly id: string;
  readonly host: ClusterHost;
  readonly ip: string;
  /** The ports of the host, by their labels. */
  readonly ports: Readonly<Record<string, number>>;
  /** Runs a shell line in its container. For `raw_exec`: with the host's programs, in its network namespace. */
  sh(line: string): Promise<string>;
}

/** What Nomad's API says in a list of allocations. */
interface Listed {
  readonly ID: string;
  readonly TaskGroup: string;
  readonly NodeName: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
}

/** A running Nomad whose groups are on the network `shop`. */
export class Nomad {
  readonly #cluster: Cluster;
  readonly #program: string;
  readonly #daemons = new Map<ClusterHost, TestProcess>();

  private constructor(cluster: Cluster, program: string) {
    this.#cluster = cluster;
    this.#program = program;
  }

  /** Resolves when all clients can run containers. */
  static async start(cluster: Cluster): Promise<Nomad> {
    const nomad = new Nomad(cluster, `${await programs()}/nomad`);
    await Promise.all(cluster.hosts.map(async (host) => {
      await host.must("cni", "install");
      await host.must("cni", "network", "shop", "--directory", "/opt/cni/config");
      await startDocker(host);
      // The command is for Nomad's container that holds the namespace.
      await host.sh(`tar -C ${IMAGE_ROOT} -c . |
        docker import -c 'ENV PATH=/bin' -c 'CMD ["sleep", "3600"]' - ${IMAGE}`);
      writeFile(host, CONFIGURATION, configurationOf(host, cluster.manager));
      nomad.#startOn(host);
    }));
    await waitFor("all clients of Nomad", async () => {
      const nodes = await nomad.get<
        { Status: string; Drivers: { docker?: { Healthy: boolean } } }[]
      >("nodes");
      const ready = nodes.filter(({ Status, Drivers }) =>
        Status === "ready" && Drivers.docker?.Healthy
      );
      return ready.length === cluster.hosts.length;
    }, 120_000);
    return nomad;
  }

  /** Ends Nomad on a host, does something, and starts it again. Its tasks go on. */
  async without(host: ClusterHost, action: () => Promise<void>): Promise<void> {
    const daemon = this.#daemons.get(host);
    await daemon?.kill("SIGINT");
    await daemon?.status;
    await action();
    this.#startOn(host);
  }

  /** Cuts a client's power, and starts its agent, Docker and Nomad again. */
  async reboot(lab: TestLab, host: ClusterHost): Promise<void> {
    await reboot(lab, host);
    await host.restartAgent();
    await startDockerd(host);
    this.#startOn(host);
  }

  /** The newest lines of Nomad's log on each host. */
  async logs(): Promise<string> {
    const tails = this.#cluster.hosts.map(async (host) =>
      `--- Nomad on ${host.name}\n${await host.sh("tail -n 60 /var/log/nomad.log")}`
    );
    return (await Promise.all(tails)).join("");
  }

  /** Runs Nomad's command line on a host. */
  command(words: string, host = this.#cluster.manager): Promise<string> {
    return host.sh(`env -i CHECKPOINT_DISABLE=1 timeout 60 ${this.#program} ${words}`);
  }

  /** Asks the API on a host. */
  async get<Answer>(path: string, host = this.#cluster.manager): Promise<Answer> {
    return JSON.parse(
      await host.sh(`curl -sSf --noproxy '*' -m 10 http://127.0.0.1:4646/v1/${path}`),
    );
  }

  /** Submits a job, and does not wait for it. */
  async run(job: string, groups: Readonly<Record<string, Group>>): Promise<void> {
    const blocks = Object.entries(groups).map(([name, group]) => groupBlock(job, name, group));
    // Without a deployment, nothing waits for allocations to be healthy.
    const text = `job "${job}" {\n update { max_parallel = 0 }\n${blocks.join("\n")}\n}`;
    writeFile(this.#cluster.manager, `/run/jobs/${job}.hcl`, text);
    await this.command(`job run -detach /run/jobs/${job}.hcl`);
  }

  /** Waits for an allocation of a group. `former`: not this one. */
  running(job: string, group: string, former?: Allocation): Promise<Allocation> {
    return waitFor(`${job}/${group} to run`, async () => {
      const all = await this.get<Listed[]>(`job/${job}/allocations`);
      const own = all.filter(({ ID, TaskGroup }) => TaskGroup === group && ID !== former?.id);
      const found = own.find((one) =>
        one.ClientStatus === "running" && one.DesiredStatus === "run"
      );
      assert(
        found !== undefined,
        JSON.stringify(own).match(/(?<="DisplayMessage":")[^"]+/g)?.join("; "),
      );
      return await this.#describe(found);
    }, 120_000);
  }

  async #describe({ ID: id, NodeName, TaskGroup }: Listed): Promise<Allocation> {
    const { NetworkStatus, AllocatedResources, Job } = await this.get<{
      NetworkStatus: { Address: string };
      AllocatedResources: { Shared: { Ports: { Label: string; Value: number }[] | null } };
      Job: { TaskGroups: { Name: string; Tasks: { Driver: string }[] }[] };
    }>(`allocation/${id}`);
    const host = this.#cluster.hosts.find(({ name }) => name === NodeName);
    assert(host !== undefined && NetworkStatus.Address !== "");
    const driver = Job.TaskGroups.find(({ Name }) => Name === TaskGroup)?.Tasks[0]?.Driver;
    const enter = driver === "docker"
      ? ["docker", "exec", `server-${id}`]
      : ["ip", "netns", "exec", id];
    const ports = AllocatedResources.Shared.Ports ?? [];
    return {
      id,
      host,
      ip: NetworkStatus.Address,
      ports: Object.fromEntries(ports.map(({ Label, Value }) => [Label, Value])),
      sh: (line) => host.lab.exec(...enter, "sh", "-c", line),
    };
  }

  #startOn(host: ClusterHost): void {
    const argv = [
      "env",
      "-i",
      "PATH=/usr/sbin:/usr/bin:/bin",
      this.#program,
      "agent",
      "-config",
      CONFIGURATION,
    ];
    this.#daemons.set(host, startDaemon(host, "nomad", argv));
  }
}

/**
 * By default Nomad asks the metadata addresses of clouds, Consul, Vault and a server for updates. All that is off.
 * The grace keeps a client that restarts on a busy machine from losing its allocations.
 */
function configurationOf(host: ClusterHost, server: ClusterHost): string {
  const fingerprints = "arch cgroup cni cpu host memory network nomad plugins_cni signal storage";
  return `
    data_dir             = "/var/lib/nomad"
    disable_update_check = true
    consul {
      address          = "unix:///nonexistent"
      client_auto_join = false
      server_auto_join = false
      auto_advertise   = false
    }
    advertise {
      ${["http", "rpc", "serf"].map((kind) => `${kind} = "${host.address}"`).join("\n")}
    }
    ${
    host === server
      ? 'server {\n enabled = true\n bootstrap_expect = 1\n heartbeat_grace = "10m"\n}'
      : ""
  }
    client {
      enabled           = true
      servers           = ["${server.address}"]
      network_interface = "eth0"
      cpu_total_compute = 2000
      options = {
        "driver.allowlist"      = "docker,raw_exec"
        "fingerprint.allowlist" = "${fingerprints.replaceAll(" ", ",")}"
      }
    }
    plugin "docker" {
      config {
        infra_image = "${IMAGE}"
        gc { image = false }
      }
    }
    plugin "raw_exec" {
      config { enabled = true }
    }`;
}

function groupBlock(job: string, name: string, group: Group): string {
  const { driver = "docker", host, ports = "", more = "" } = group;
  const config = driver === "docker"
    ? `image = "${IMAGE}"\n command = "busybox"\n args = ${JSON.stringify(SERVE)}`
    : `command = "/usr/sbin/chroot"\n args = ${JSON.stringify([IMAGE_ROOT, ...SERVE])}`;
  return `group "${name}" {
    ${host === undefined ? "" : onHost("constraint", host)}
    network {
      mode = "cni/shop"
      ${ports}
    }
    ${more}
    task "server" {
      driver       = "${driver}"
      kill_timeout = "1s"
      env { WHO = "${job}/${name}" }
      config {
        ${config}
      }
      resources {
        cpu    = 10
        memory = 32
      }
    }
  }`;
}

/** HCL that ties a group to a host, or lets it prefer one. */
export function onHost(kind: "constraint" | "affinity", { name }: ClusterHost): string {
  const weight = kind === "affinity" ? "weight = 100" : "";
  return `${kind} {\n attribute = "\${node.unique.name}"\n value = "${name}"\n ${weight}\n}`;
}
