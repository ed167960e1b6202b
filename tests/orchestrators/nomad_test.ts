// needs: root vxlan all-cpus
import assert from "node:assert/strict";
import type { EndpointView, Page } from "../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { startDockerd, stopDocker } from "../lab/cluster/programs.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { askFromHost, askFromImage, OUTSIDE, WHO_PATH, withOrchestratorLab } from "./lab.ts";
import { type Allocation, type Group, Nomad, onHost } from "./nomad.ts";

const STATIC_PORT = 8080;
const ADDRESS_MODES = ["host", "alloc"] as const;

/** A group that begins on this host, and that Nomad moves at its first failure. It has a check in each address mode. */
function webGroup(first: ClusterHost): Group {
  const services = ADDRESS_MODES.map((mode) =>
    `service {
      provider     = "nomad"
      name         = "web-${mode}"
      port         = "dynamic"
      address_mode = "${mode}"
      check {
        name         = "${mode}"
        address_mode = "${mode}"
        type         = "http"
        path         = "${WHO_PATH}"
        interval     = "2s"
        timeout      = "2s"
      }
    }`
  );
  return {
    ports: `port "dynamic" { to = 80 }\n port "static" {\n static = ${STATIC_PORT}\n to = 80\n}`,
    more: [
      onHost("affinity", first),
      `restart {\n mode = "fail"\n attempts = 0\n}`,
      `reschedule {\n unlimited = true\n delay_function = "constant"\n delay = "5s"\n}`,
      ...services,
    ].join("\n"),
  };
}

const withPorts = (count: number): Group => ({
  driver: "raw_exec",
  ports: Array.from({ length: count }, (_, number) => `port "p${number}" { to = 80 }`).join("\n"),
});

/** Waits for the answer of the image's web server. A task counts as running before its server listens. */
async function answers(ask: () => Promise<string>, wanted: string | RegExp): Promise<void> {
  await waitFor(`the answer ${wanted}`, async () => {
    const answer = (await ask()).trim();
    if (typeof wanted === "string") assert.equal(answer, wanted);
    else assert.match(answer, wanted);
    return true;
  });
}

Deno.test("Nomad runs its groups on a network of the agent", (test) =>
  withOrchestratorLab(2, async ({ lab, cluster, outside }) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    const { subnet } = await one.createNetwork("shop");
    const wire = await Capture.start({ host: lab.underlay, device: "port-outside" });
    for (const host of cluster.hosts) await host.must("host", "attach", "shop");
    const nomad = await Nomad.start(cluster);
    await nomad.run("shop", {
      "web": webGroup(one),
      "near": { host: one },
      "far": { host: two },
      "raw": { host: two, driver: "raw_exec" },
      "Odd.Name": { host: two, driver: "raw_exec" },
    });
    let web = await nomad.running("shop", "web");
    const near = await nomad.running("shop", "near");
    const far = await nomad.running("shop", "far");
    const raw = await nomad.running("shop", "raw");
    const registered = `${web.host.address}:${web.ports.dynamic}`;
    const asks = (task: Allocation, address: string) => () => task.sh(askFromImage(address));
    const addressesOf = async (name: string) =>
      (await far.sh(`nslookup -type=a ${name}`)).matchAll(/^Address: ([\d.]+)$/gm).map(([, ip]) =>
        ip
      )
        .toArray().sort().join(" ");
    const endpointNames = async () => {
      const { items } = await one.socket.get<Page<EndpointView>>("/v1/endpoints");
      return items.map(({ name, aliases }) => name ?? aliases.at(-1)).sort().join(" ");
    };
    /** Later steps build on earlier ones, so the first failure ends the test. */
    const step = async (name: string, body: () => void | Promise<void>) => {
      if (!await test.step(name, body)) throw new Error(`Failed: ${name}\n${await nomad.logs()}`);
    };
    const doctorSays = async () => (await one.agent("doctor")).stdout;

    await step("groups run on both hosts", () => {
      assert.deepEqual([web, near, far].map(({ host }) => host.name), ["host1", "host1", "host2"]);
    });
    await step("a group whose name is no DNS label runs, and has an alias", async () => {
      await nomad.running("shop", "Odd.Name");
      await answers(asks(far, "shop-odd-name"), `shop/Odd.Name ${far.ip}`);
    });
    await step(
      "a Docker task finds a group of a different host by its name",
      () => answers(asks(far, "web"), `shop/web ${far.ip}`),
    );
    await step("a task has a way out", () => answers(asks(far, OUTSIDE), `outside ${two.address}`));
    for (const label of ["static", "dynamic"]) {
      await step(`a ${label} port answers a stranger`, () =>
        answers(
          () => outside.sh(askFromHost(`${one.address}:${web.ports[label]}`)),
          `shop/web ${OUTSIDE}`,
        ));
    }
    const clients = {
      "a task of a different host": far,
      "a task of its host": near,
      "its own task": web,
    };
    for (const [who, task] of Object.entries(clients)) {
      await step(
        `the registered address answers ${who}`,
        () => answers(asks(task, registered), /^shop\/web /),
      );
    }
    for (const mode of ADDRESS_MODES) {
      await step(`a check with the address mode ${mode} passes`, () =>
        answers(async () => {
          type Checks = Record<string, { Check: string; Status: string; Output: string }>;
          const checks = await nomad.get<Checks>(`client/allocation/${web.id}/checks`);
          const found = Object.values(checks).find(({ Check }) => Check === mode);
          return `${found?.Status}: ${found?.Output}`;
        }, /^success/));
    }
    await step(
      "a raw_exec task reaches a group by its address",
      () => answers(() => raw.sh(askFromHost(web.ip)), `shop/web ${raw.ip}`),
    );
    await step(
      "a raw_exec task reaches its own 127.0.0.1",
      () => answers(() => raw.sh(askFromHost("127.0.0.1")), "shop/raw 127.0.0.1"),
    );

    await step(
      "JOB-GROUP tells the groups of two jobs apart, and doctor names the clash",
      async () => {
        assert.doesNotMatch(await doctorSays(), /Nomad/);
        await nomad.run("blog", { web: { host: two, driver: "raw_exec" } });
        const blog = await nomad.running("blog", "web");
        await answers(() => addressesOf("web"), [web.ip, blog.ip].sort().join(" "));
        assert.equal(await addressesOf("shop-web"), web.ip);
        assert.equal(await addressesOf("blog-web"), blog.ip);
        await answers(
          doctorSays,
          /web on shop resolves to several Nomad jobs[^]*blog-web,\s+shop-web/,
        );
        await nomad.command("job stop -detach blog");
        await waitFor("the notice to go", async () => !/Nomad/.test(await doctorSays()));
      },
    );

    await step("a group can have 128 ports, and one with more is told the limit", async () => {
      await nomad.run("many", { fits: withPorts(128), over: withPorts(129) });
      const { host, ports } = await nomad.running("many", "fits");
      await answers(() => outside.sh(askFromHost(`${host.address}:${ports.p127}`)), /^many\/fits /);
      await answers(
        async () => JSON.stringify(await nomad.get("job/many/allocations")),
        /at most 256 ports, and a port for both TCP and UDP counts twice/,
      );
      await nomad.command("job stop -detach -purge many");
      await waitFor("the group to be gone", async () => !/many/.test(await endpointNames()));
    });

    await step("tasks keep their network when Nomad and the agent restart", async () => {
      await nomad.without(two, async () => {
        await two.killAgent();
        await far.sh(askFromImage(web.ip));
        await two.restartAgent();
      });
      await waitFor(
        "Nomad to have its task again",
        () => nomad.get(`client/allocation/${far.id}/stats`, two),
      );
      await answers(asks(far, "web"), `shop/web ${far.ip}`);
      assert.equal((await nomad.running("shop", "far")).id, far.id);
    });

    const follows = async () => {
      web = await nomad.running("shop", "web", web);
      await answers(() => addressesOf("web"), web.ip);
      await answers(asks(far, "web"), `shop/web ${far.ip}`);
      await answers(
        () => outside.sh(askFromHost(`${web.host.address}:${STATIC_PORT}`)),
        `shop/web ${OUTSIDE}`,
      );
    };
    const isServed = async () => {
      const port = () => outside.sh(askFromHost(`${two.address}:${STATIC_PORT}`));
      assert.equal((await waitFor("the port", port, 120_000)).trim(), `shop/web ${OUTSIDE}`);
      await answers(
        () => one.must("exec", "shop", "--", "sh", "-c", askFromHost("shop-web")),
        /^shop\/web /,
      );
    };
    await step("the name and the static port follow a drain", async () => {
      await nomad.command("node drain -self -enable -deadline 5s -detach -yes", one);
      await follows();
      assert.equal(web.host, two);
    });
    await step("the name and the static port follow a crash", async () => {
      await web.host.sh(`docker kill server-${web.id}`);
      await follows();
    });

    await step("an allocation has its name and its port after a reboot of its client", async () => {
      // Nomad saves the state of an allocation's network only after a minute, or when it ends.
      await nomad.without(two, async () => {});
      await waitFor(
        "Nomad to have its task",
        () => nomad.get(`client/allocation/${web.id}/stats`, two),
      );
      await nomad.reboot(lab, two);
      await isServed();
    });
    await step("and after a restart of Docker", async () => {
      await stopDocker(two, "TERM");
      await startDockerd(two);
      await isServed();
    });

    await step("stopped jobs leave no endpoint", async () => {
      await nomad.command("job stop -detach shop");
      await answers(endpointNames, "host1 host2");
    });
    await step("no packet with an address of the network has left a host bare", async () => {
      await two.sh(`ping -c 1 ${OUTSIDE}`);
      await wire.sees(/ICMP echo request/);
      assert.deepEqual(await wire.packets(`ip and net ${subnet}`), []);
      await wire.stop();
    });
  }));
