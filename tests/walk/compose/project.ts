/** A Compose project on a worker, and the check of all that its file declares. */
import assert from "node:assert/strict";
import { startDocker, stopDocker } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { noticesOn } from "../../lab/sites/doctor.ts";

const server = (name, port, more) => ({
  image: "busybox",
  stop_signal: "KILL",
  restart: "unless-stopped",
  command: `sh -c "echo ${name} >/www/index.html; exec httpd -f -p ${port} -h /www"`,
  ...more,
});
const network = (subnet) => ({ driver: "agent", ipam: { driver: "agent", config: [{ subnet }] } });

/** An address of the manager, which stands for the outside. It has no route to Docker's bridges. */
export const OUTSIDE = "203.0.113.10";

export class Project {
  file = {
    name: "app",
    services: {
      web: server("web", 80, { networks: { default: {}, back: {} }, ports: ["8080:80"] }),
      db: server("db", 80, { networks: { back: { aliases: ["store"] } } }),
      vpn: server("vpn", 80, { networks: { default: { aliases: ["tunnel"] } } }),
      side: server("side", 81, { network_mode: "service:vpn" }),
    },
    networks: { default: network("10.64.7.0/24"), back: network("10.64.8.0/24") },
  };

  constructor(lab, manager, host) {
    Object.assign(this, { lab, manager, host });
  }

  save() {
    for (const { lab } of [this.manager, this.host]) {
      Deno.writeTextFileSync(lab.path("/opt/compose.yaml"), JSON.stringify(this.file));
    }
  }

  compose(args) {
    return this.host.sh(`cd /opt; docker compose --progress quiet ${args} 2>&1`);
  }

  async restartDocker() {
    await stopDocker(this.host, "TERM");
    await startDocker(this.host);
  }

  /** Each line is a client, a shell command, what it prints, and the services that it needs. */
  #probes(hasLeader) {
    const { services } = this.file;
    const placesOf = (name) => services[name === "side" ? "vpn" : name].networks;
    const get = (url) => `timeout 3 busybox wget -qO- http://${url}/`;
    const names = Object.keys(services).flatMap((target) =>
      Object.entries(placesOf(target)).flatMap(([key, { aliases = [] }]) => {
        const [owner, port] = target === "side" ? ["vpn", 81] : [target, 80];
        const clients = Object.keys(services).filter((one) => key in placesOf(one));
        return [...clients, ...hasLeader ? ["far"] : []].flatMap((client) =>
          [owner, ...aliases].map((name) => ({
            client,
            command: get(`${name}${client === "far" ? `.app_${key}` : ""}:${port}`),
            answer: target,
            needs: [client, target, owner, ...client === "side" ? ["vpn"] : []],
          }))
        );
      })
    );
    const egress = Object.keys(services).map((client) => ({
      client,
      command: `ping -c1 -W2 ${OUTSIDE} >/dev/null && echo out`,
      answer: "out",
      needs: [client, ...client === "side" ? ["vpn"] : []],
    }));
    return [...names, ...egress, {
      client: "outside",
      command: get(`${this.host.address}:8080`),
      answer: "web",
      needs: ["web"],
    }];
  }

  async #failures(hasLeader) {
    const failed = await Promise.all(
      [...Map.groupBy(this.#probes(hasLeader), ({ client }) => client)].map(
        async ([client, probes]) => {
          const script =
            probes.map(({ command }, at) => `echo "${at}=$(${command})" &`).join("\n") + "\nwait";
          const said =
            await (client === "outside"
              ? this.manager.sh(script)
              : client === "far"
              ? this.manager.lab.exec("ip", "netns", "exec", "far", "sh", "-c", script)
              : this.host.lab.exec("docker", "exec", `app-${client}-1`, "sh", "-c", script)).catch(
                () => "",
              );
          return probes.filter(({ answer }, at) => !said.split("\n").includes(`${at}=${answer}`));
        },
      ),
    );
    return failed.flat();
  }

  /**
   * Waits until each probe passes, or needs a container that the doctor names. Returns what the doctor says of containers.
   *
   * @param mayLack the services that the agent cannot repair after this step. The doctor must name no other.
   */
  check(mayLack = [], { hasLeader = true } = {}) {
    return waitFor("the project to work, or the doctor to name what does not", async () => {
      const failures = await this.#failures(hasLeader);
      const said = (await noticesOn(this.host)).map(({ text }) => text).filter((text) =>
        /^The containers? /.test(text)
      );
      const named = said.flatMap((text) =>
        [...text.split(":")[0].matchAll(/app-(\w+)-1/g)].map(([, name]) => name)
      );
      const unexplained = failures.filter(({ needs }) => !needs.some((one) => named.includes(one)));
      assert.deepEqual(unexplained.map(({ client, command }) => `${client}: ${command}`), []);
      const wrong = named.filter((one) =>
        !mayLack.includes(one) || !failures.some(({ needs }) => needs.includes(one))
      );
      assert.deepEqual(wrong, [], said.join("\n"));
      assert.doesNotMatch(said.join(), /despite a restart policy/);
      return said;
    }, 60_000);
  }

  /** Types the commands that the doctor has given. */
  async follow(said) {
    for (const text of said) {
      const [, command] = /`([^`]+)`\.?$/.exec(text);
      const services = [...text.split(":")[0].matchAll(/app-(\w+)-1/g)].map(([, name]) => name);
      if (command === "systemctl restart docker") await this.restartDocker();
      else await this.host.sh(`cd /opt; ${command.replace("SERVICE", services.join(" "))} 2>&1`);
    }
  }
}
