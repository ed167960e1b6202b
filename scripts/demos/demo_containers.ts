/**
 * Demonstrates real containers on one network: Docker on host1 and host3, Podman on host2.
 *
 * @module
 */
import { sweepCgroups } from "../../tests/containers/cgroups.ts";
import { addRuntimes, startDocker, usePodman } from "../../tests/containers/runtimes.ts";
import { ClusterHost } from "../../tests/lab/cluster/cluster.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { demonstrate, type Stage } from "./demo_stage.ts";

const COMPOSE_FILE = "/run/store/compose.yaml";
const COMPOSE = `services:
  stock:
    image: busybox
    command: sh -c 'echo 42 in stock >/www/index.html; exec httpd -f -h /www'
    networks: [shop]
  report:
    image: busybox
    command: wget -qO- http://stock/
    networks: [shop]
networks:
  shop: {external: true}
`;

async function prepare(lab: TestHost): Promise<void> {
  const host = new ClusterHost(lab);
  await addRuntimes(host);
  await (host.name === "host2" ? usePodman(host) : startDocker(host));
}

async function offerNetwork({ demo, narrator, hosts: [one, two, three] }: Stage): Promise<void> {
  narrator.chapter("One network for Docker and Podman");
  await demo.must(one, "agent", "network", "create", "shop");
  narrator.say("host1 and host3 have Docker.");
  for (const host of [one, three]) await demo.must(host, "agent", "docker", "enable");
  await demo.must(three, "docker", "network", "ls");
  narrator.say("host2 has Podman.");
  await demo.must(two, "agent", "cni", "install");
  await demo.must(two, "agent", "cni", "network", "shop");
}

async function fetchPages({ demo, narrator, lab, hosts: [one, two] }: Stage): Promise<void> {
  const visitor = await lab.addHost("visitor", { address: "192.0.2.9/24" });
  const docker = { host: one, program: "docker", title: "Docker", name: "web" };
  const podman = { host: two, program: "podman", title: "Podman", name: "blog" };
  for (const [server, client] of [[docker, podman], [podman, docker]] as const) {
    const { host, program, title, name } = server;
    const page = `Hello from ${title}`;
    narrator.chapter(`A web server in ${title}`);
    const serve = ["busybox", "sh", "-c", `echo ${page} >/www/index.html; exec httpd -f -h /www`];
    const options = ["--name", name, "--network", "shop", "-p", "8080:80"];
    await demo.must(host, program, "run", "-d", ...options, ...serve);
    await demo.addressOf(one, "shop", name);
    const get = ["run", "--rm", "--network", "shop", "busybox", "wget", "-qO-", `http://${name}/`];
    const byName = await demo.must(client.host, client.program, ...get);
    narrator.check(
      `a ${client.title} container fetches ${name} by name, across hosts`,
      byName.includes(page),
    );
    const byPort = await demo.must(
      visitor,
      "curl",
      "-sS",
      "-m",
      "9",
      `http://${host.address}:8080/`,
    );
    narrator.check(`the published port of ${name} answers from outside`, byPort.includes(page));
  }
}

async function compose({ demo, narrator, hosts: [one, , three] }: Stage): Promise<void> {
  narrator.chapter("Compose: two services on two hosts");
  for (const host of [one, three]) {
    await host.exec("mkdir", "/run/store");
    await Deno.writeTextFile(host.path(COMPOSE_FILE), COMPOSE);
  }
  await demo.must(one, "cat", COMPOSE_FILE);
  const program = ["docker-compose", "-f", COMPOSE_FILE];
  await demo.must(one, ...program, "up", "-d", "stock");
  await demo.addressOf(one, "shop", "store_stock_1");
  const said = await demo.must(three, ...program, "run", "--rm", "-T", "report");
  narrator.check("a service on host3 finds a service on host1", said.includes("42 in stock"));
  await demo.must(one, "agent", "endpoint", "ls", "shop");
}

async function removeContainers(
  { demo, narrator, hosts: [one, two, three] }: Stage,
): Promise<void> {
  narrator.chapter("The containers are removed");
  await demo.must(one, "docker", "rm", "-f", "web", "store_stock_1");
  await demo.must(two, "podman", "rm", "-f", "-t", "0", "blog");
  narrator.say("Remove the bridge that Docker created for published ports and egress.");
  for (const host of [one, three]) {
    await demo.must(host, "docker", "network", "rm", "docker_gwbridge");
  }
}

Deno.exit(
  await demonstrate(async (stage) => {
    for (const chapter of [offerNetwork, fetchPages, compose, removeContainers]) {
      await chapter(stage);
    }
  }, { managers: 1, prepare, cleanUp: sweepCgroups }),
);
