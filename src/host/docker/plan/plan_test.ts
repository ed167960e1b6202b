/** Each case changes a host with the networks `shop` and `pr`, and names the calls to dockerd and the faults that follow. */
import assert from "node:assert/strict";
import { REFUSALS } from "../driver/refusals.ts";
import { DockerModel, SERVICE } from "../testing/docker_model.ts";

const PORT_TAKEN =
  `failed to set up container networking: container ${"78fe".repeat(16)}: endpoint join on GW ` +
  "Network failed: driver failed programming external connectivity on endpoint gateway_78fe0cf63cd6 " +
  `(${"ac0b".repeat(16)}): Bind for 0.0.0.0:8080 failed: port is already allocated`;

const byHand = (network) => ({ Driver: "agent", IPAM: { Options: { network } } });
const ofCompose = ({ subnet }) => ({
  Driver: "agent",
  Labels: { "com.docker.compose.network": "default", "com.docker.compose.project": "site" },
  IPAM: { Config: [{ Subnet: subnet }] },
});
function runProject(host, Aliases = ["app", "api"]) {
  host.addNetwork("site_default", ofCompose(host.offer("site_default", { compose: true })));
  host.run("app", ["site_default"], { Labels: SERVICE, Aliases });
}
function stopped(host, name, networks, error, options) {
  host.run(name, networks, options);
  host.stop(name, error);
}

const CASES = {
  // Networks
  "a host that is in order needs nothing": ["", (host) => host.run("web", ["shop", "pr"])],
  "a new network is created": ["create mail", (host) => host.offer("mail")],
  "a network of Compose is left to it": ["", (host) => host.offer("site", { compose: true })],
  "a person's network is used": ["", (host) => {
    host.offer("mail");
    host.addNetwork("mail", byHand("mail"));
  }],
  "a bridge of the same name is reported": ["network-conflict", (host) => {
    host.offer("mail");
    host.addNetwork("mail");
  }],
  "a network that leads elsewhere is reported": ["network-conflict", (host) => {
    host.offer("mail");
    host.addNetwork("mail", byHand("shop"));
  }],
  "a Compose network with another project's subnet is reported": ["network-mismatch", (host) => {
    host.addNetwork("blog", ofCompose(host.offer("crm", { compose: true })));
  }],
  "an overlapping bridge is reported": ["network-overlap", (host) => {
    host.addNetwork("old", { Driver: "bridge", IPAM: { Config: [{ Subnet: "10.64.4.0/25" }] } });
  }],
  "only chosen networks stay": ["delete pr; network-not-found", (host) => {
    host.chosen = ["shop", "mail"];
  }],
  "a network that is no longer chosen stays for a stopped container": ["network-in-use", (host) => {
    stopped(host, "job", ["pr"]);
    host.chosen = ["shop"];
  }],
  "nothing is deleted without a leader": ["", (host) => {
    host.withdraw("pr");
    host.cluster.link = "offline";
  }],
  "a refused creation is a fault": ["create mail; network-refused", (host) => {
    host.offer("mail");
    host.refusing.add("create mail");
  }],

  // A prune
  "a stopped container is reconnected after a prune": ["create pr; connect job pr", (host) => {
    stopped(host, "job", ["pr"]);
    host.removeNetwork("pr");
  }],
  "it is started if it has failed for that reason": [
    "create pr; connect job pr; start job",
    (host) => {
      stopped(host, "job", ["pr"], "network 4fff not found");
      host.removeNetwork("pr");
    },
  ],
  "a placeholder holds the ID by which it was given its network, also without a leader": [
    `create pr; create ${"4".padEnd(12, "f")}; connect job pr`,
    (host) => {
      stopped(host, "job", ["pr"], "", { mode: host.networks[1].Id.slice(0, 12) });
      host.cluster.link = "offline";
      host.removeNetwork("pr");
    },
  ],
  "a pruned Compose network returns": ["create site_default; connect app site_default", (host) => {
    runProject(host);
    host.stop("app");
    host.record.keepNetwork(host.networks.at(-1).Id);
    host.removeNetwork("site_default");
  }],
  "one that its user has removed does not": ["", (host) => {
    runProject(host);
    host.stop("app");
    host.removeNetwork("site_default");
  }],

  // A network's end
  "a deleted network is taken off a proxy": ["disconnect proxy pr; delete pr", (host) => {
    host.run("proxy", ["shop", "pr"]);
    host.withdraw("pr", "deleted");
  }],
  "the proxy does not join the next network of that name": ["create pr", async (host) => {
    host.run("proxy", ["shop", "pr"]);
    host.withdraw("pr", "deleted");
    await host.settle();
    host.offer("pr");
  }],
  "nor if the host sees both changes at once": [
    "delete pr; disconnect proxy pr; create pr",
    (host) => {
      stopped(host, "proxy", ["shop", "pr"]);
      host.withdraw("pr", "deleted");
      host.offer("pr");
    },
  ],
  "a container that could not start with the deleted network is started without it": [
    "delete pr; disconnect proxy pr; start proxy",
    (host) => {
      stopped(host, "proxy", ["shop", "pr"], `${REFUSALS.withdrawn} pr`);
      host.withdraw("pr", "deleted");
    },
  ],
  "a placeholder holds the name with which the container was created": [
    "disconnect proxy pr; delete pr; create pr",
    (host) => {
      host.run("proxy", ["pr", "shop"]);
      host.withdraw("pr", "deleted");
    },
  ],
  "the placeholder makes way for a new network": ["delete pr; create pr", async (host) => {
    host.run("proxy", ["pr", "shop"]);
    host.withdraw("pr", "deleted");
    await host.settle();
    host.offer("pr");
  }],
  "if Compose has made that network, it returns with its name": [
    "delete site_default; create site_default",
    async (host) => {
      runProject(host);
      host.connect("app", "shop");
      await host.settle();
      host.withdraw("site_default", "deleted");
      await host.settle();
      host.offer("site_default", { compose: true });
    },
  ],
  "the placeholder goes with its container": ["delete pr", async (host) => {
    host.run("proxy", ["pr", "shop"]);
    host.withdraw("pr", "deleted");
    await host.settle();
    delete host.containers.proxy;
  }],
  "a stopped container moves to the new network of that name": [
    "delete pr; create pr; connect job pr",
    (host) => {
      stopped(host, "job", ["pr"]);
      host.withdraw("pr", "deleted");
      host.offer("pr");
    },
  ],
  "also if Compose has made the network": [
    "create site_default; connect app site_default",
    async (host) => {
      runProject(host);
      host.stop("app");
      host.withdraw("site_default", "deleted");
      assert.equal(await host.settle(), "delete site_default");
      host.restartAgent();
      host.offer("site_default", { compose: true });
    },
  ],
  "but a network with a new subnet is left to Compose": ["", async (host) => {
    runProject(host);
    host.withdraw("site_default", "deleted");
    host.stop("app");
    await host.settle();
    host.offer("site_default", { compose: true, subnet: "10.43.0.0/24" });
  }],
  "a person's network is replaced only when its name returns": [
    "delete own; create own; create pr",
    async (host) => {
      host.addNetwork("own", byHand("pr"));
      await host.settle();
      host.withdraw("pr", "deleted");
      assert.equal(await host.settle(), "delete pr");
      host.offer("pr");
    },
  ],
  "it never moves from an encrypted network to a plain one": [
    "delete pr; disconnect job pr; create pr",
    async (host) => {
      stopped(host, "job", ["pr"]);
      host.cluster.networks[1].encrypted = true;
      await host.settle();
      host.withdraw("pr", "deleted");
      host.offer("pr");
    },
  ],
  "nor to a network that has only the former subnet": ["delete pr; create qa", (host) => {
    stopped(host, "job", ["pr"]);
    host.withdraw("pr", "deleted");
    host.offer("qa");
  }],
  "a running container does not join the new network": [
    "disconnect web pr; delete pr; create pr; container-network-deleted web",
    (host) => {
      host.run("web", ["pr"]);
      host.withdraw("pr", "deleted");
      host.offer("pr");
    },
  ],
  "a forbidden network is only reported": [
    "container-network-forbidden proxy",
    (host) => {
      host.run("proxy", ["shop", "pr"]);
      host.withdraw("pr", "present");
    },
  ],
  "so is one that a restore has lost": [
    "container-network-unknown proxy",
    (host) => {
      host.run("proxy", ["shop", "pr"]);
      host.withdraw("pr", "unknown");
    },
  ],
  "a list that omits a network proves nothing": ["container-network-missing proxy", (host) => {
    host.run("proxy", ["shop", "pr"]);
    host.withdraw("pr");
  }],
  "a lost network whose name returns is still reported": [
    "disconnect proxy pr; delete pr; create pr; container-network-deleted proxy",
    (host) => {
      host.run("proxy", ["shop", "pr"]);
      host.withdraw("pr", "unknown");
      host.offer("pr");
    },
  ],

  // A rejoin
  "a rejoin disconnects all networks before it reconnects any": [
    "disconnect web pr; disconnect web shop; connect web pr; connect web shop",
    (host) => {
      host.run("web", ["shop", "pr"]);
      host.rejoin();
    },
  ],
  "an endpoint that an operator has deleted is not made again": [
    "container-network-missing web",
    async (host) => {
      host.run("web", ["shop"]);
      host.rejoin();
      await host.settle();
      host.attached.clear();
    },
  ],
  "a refused reconnection is a fault": [
    "disconnect web shop; connect web shop; container-network-refused web",
    (host) => {
      host.run("web", ["shop"]);
      host.refusing.add("connect web shop");
      host.rejoin();
    },
  ],
  "it is tried again after a backoff": ["connect web shop", async (host) => {
    host.run("web", ["shop"]);
    host.refusing.add("connect web shop");
    host.rejoin();
    await host.settle();
    host.refusing.clear();
    assert.equal(await host.settle(), "container-network-refused web");
    host.clock.pass(500);
  }],
  "a forbidden network is reconnected once it is allowed": [
    "disconnect db pr; connect db pr",
    async (host) => {
      host.run("db", ["pr"]);
      const network = host.withdraw("pr", "present");
      host.rejoin();
      assert.match(await host.settle(), /^container-network-forbidden db$/);
      host.cluster.networks.push(network);
      host.cluster.withdrawn.clear();
    },
  ],
  "unless its user has disconnected it meanwhile": ["create pr", async (host) => {
    host.run("db", ["shop", "pr"]);
    const network = host.withdraw("pr", "present");
    host.rejoin();
    await host.settle();
    host.disconnect("db", "pr");
    await host.settle();
    host.cluster.networks.push(network);
    host.cluster.withdrawn.clear();
  }],
  "a different address is reported": [
    "disconnect db shop; connect db shop; container-address-changed db",
    (host) => {
      host.run("db", ["shop"]);
      host.nextAddress = "10.64.0.3";
      host.rejoin();
    },
  ],
  "until the container restarts": ["", async (host) => {
    host.run("db", ["shop"]);
    host.nextAddress = "10.64.0.3";
    host.rejoin();
    await host.settle();
    host.start("db");
  }],
  "a cut-off port comes up after the reconnection": [
    "disconnect web shop; connect web shop; raise web",
    (host) => {
      host.run("web", ["shop"]);
      host.facts.ports.set("web", [{ bridge: "br-local", isCutOff: true }]);
      host.rejoin();
    },
  ],
  "but not while one network's rules are missing": [
    "disconnect web shop; connect web shop; container-network-forbidden web",
    (host) => {
      host.run("web", ["shop", "pr"]);
      host.facts.ports.set("web", [{ bridge: "br-local", isCutOff: true }]);
      host.withdraw("pr", "present");
      host.rejoin();
    },
  ],

  // Starts
  "a container that the agent has refused is started": ["start web", (host) => {
    stopped(host, "web", ["shop"], REFUSALS.noLeader);
  }],
  "so is one whose mount the agent had not made yet": ["start web", (host) => {
    stopped(host, "web", ["shop"], "bind source path does not exist: /run/agent/discovery/shop");
  }],
  "also if runc has reported that": ["start web", (host) => {
    stopped(host, "web", ["shop"], "open /run/agent/discovery/shop: no such file or directory");
  }],
  "but none without a restart policy": ["", (host) => {
    stopped(host, "web", ["shop"], REFUSALS.noLeader, { policy: "no" });
  }],
  "none that has never run": ["container-start-failed web", (host) => {
    stopped(host, "web", ["shop"], REFUSALS.noLeader);
    host.containers.web.State.Status = "created";
  }],
  "none that its user has stopped": ["", (host) => stopped(host, "web", ["shop"])],
  "none that has failed for a different reason": ["container-start-failed web", (host) => {
    stopped(host, "web", ["shop"], PORT_TAKEN);
  }],
  "none that is not on a cluster network": ["", (host) => {
    host.addNetwork("local");
    stopped(host, "web", ["local"], "network local not found");
  }],
  "without a leader, only one that has a kept place": [
    "start web; container-start-failed new",
    (host) => {
      for (const name of ["web", "new"]) stopped(host, name, ["shop"], REFUSALS.noLeader);
      Object.assign(host.cluster, { link: "offline", keptContainers: ["web"] });
    },
  ],
  "a sidecar follows its owner": ["start web; start side", (host) => {
    stopped(host, "side", [], "cannot join network of a non running", { mode: "container:web" });
    stopped(host, "web", ["shop"], REFUSALS.noLeader);
  }],
  "a sidecar in its owner's former namespace is reported": ["sidecar-detached side", (host) => {
    host.run("web", ["shop"]);
    host.run("side", [], { mode: "container:web" });
    host.start("web");
  }],

  // Networks that Docker or Compose has dropped
  "a user's disconnect is no fault": ["start web", async (host) => {
    host.run("web", ["pr", "shop"]);
    host.disconnect("web", "pr");
    assert.equal(await host.settle(), "");
    host.stop("web", REFUSALS.noLeader);
  }],
  "a container whose failed start has dropped a network is never started": [
    "container-network-dropped web",
    (host) => {
      host.run("web", ["shop", "pr"]);
      host.restartAgent();
      host.stop("web", REFUSALS.interrupted, "pr");
    },
  ],
  "not even if the agent has never seen it": ["container-network-dropped web", (host) => {
    host.run("web", ["shop"]);
    host.stop("web", REFUSALS.interrupted, "shop");
    host.restartAgent({ isKilled: true });
  }],
  "a dropped bridge is reported, also after the next start has erased the error": [
    "container-network-dropped web",
    async (host) => {
      host.addNetwork("local");
      host.run("web", ["shop", "local"]);
      host.stop("web", PORT_TAKEN, "local");
      await host.settle();
      host.start("web");
      host.restartAgent();
    },
  ],
  "connecting it again ends the report": ["", async (host) => {
    host.run("web", ["shop", "pr"]);
    host.stop("web", PORT_TAKEN, "pr");
    await host.settle();
    host.start("web");
    host.connect("web", "pr");
  }],
  "a network of the Compose file stays wanted": ["container-network-missing app", (host) => {
    runProject(host);
    host.disconnect("app", "site_default");
  }],
  "aliases that Compose had dropped before the first sight are reported": [
    "container-no-aliases app",
    (host) => {
      runProject(host, []);
    },
  ],

  // Egress
  "a missing second interface is reported": ["container-no-gateway web", (host) => {
    host.run("web", ["shop"]);
    host.facts.ports.set("web", []);
  }],
  "a bridge without egress is reported for the containers that use it": [
    "container-no-egress web",
    (host) => {
      host.addNetwork("local");
      host.run("web", ["shop"]);
      host.run("mixed", ["shop", "local"]);
      host.facts.egressFault = "IP forwarding is disabled";
    },
  ],
};

for (const [name, [expected, change]] of Object.entries(CASES)) {
  Deno.test(`Docker's plan: ${name}`, async () => {
    const host = new DockerModel("shop", "pr");
    await change(host);
    assert.equal(await host.settle(), expected);
    assert.doesNotMatch(await host.settle(), /(create|delete|connect|start|raise) /);
  });
}

Deno.test("a reconnection keeps the settings and asks for the former address, wherever the agent is killed", async () => {
  for (let steps = 0; steps <= 4; steps++) {
    const host = new DockerModel("shop", "pr");
    host.run("web", ["shop", "pr"], { Aliases: ["front"] });
    host.rejoin();
    await host.settle(steps);
    host.restartAgent({ isKilled: true });
    if (steps === 1) assert.equal(host.record.formerAddress("web", "shop-1"), "10.64.0.2");
    await host.settle();
    const endpoints = Object.values(host.containers.web.NetworkSettings.Networks);
    assert.deepEqual(endpoints.map(({ Aliases }) => Aliases), [["front"], ["front"]]);
    assert.deepEqual([host.attached.size, host.faults], [2, []], `after ${steps} steps`);
    assert.equal(host.record.formerAddress("web", "shop-1"), undefined);
  }
});

Deno.test("no container is disconnected unless that intent is on disk", async () => {
  const host = new DockerModel("shop");
  host.run("web", ["shop"]);
  host.rejoin();
  host.files.write = () => assert.fail("the disk is full");
  assert.equal(await host.settle(), "container-network-refused web");
});

Deno.test("the advice for a dropped network names the cause, and is never a plain start", async () => {
  const host = new DockerModel("shop", "pr");
  host.run("web", ["pr", "shop"]);
  host.run("side", [], { mode: "container:web" });
  host.stop("web", PORT_TAKEN, "shop");
  await host.settle();
  host.start("web");
  await host.settle();
  assert.deepEqual(host.faults.map(({ problem }) => problem), [
    "The container web: running without the network shop, which Docker dropped after a failed start " +
    "(Bind for 0.0.0.0:8080 failed: port is already allocated). Fix the cause. Remove the container, and run it again",
    "The container side: a sidecar of web, which has lost a network. Recreate both containers",
  ]);
});

Deno.test("a long error of dockerd keeps its end, and containers with one fault share a line", async () => {
  const host = new DockerModel("shop");
  for (const name of ["a", "b"]) {
    stopped(host, name, ["shop"], `${"a wordy layer: ".repeat(40)}no space left`);
  }
  await host.settle();
  assert.match(
    host.faults[0].problem,
    /\(….*no space left\)\. Fix the cause, then run `docker start a`/,
  );
  host.facts.egressFault = "it rains";
  for (const name of ["a", "b"]) host.start(name);
  await host.settle();
  assert.deepEqual(host.faults, [{
    code: "container-no-egress",
    containers: ["a", "b"],
    problem: "The containers a, b: without egress, because it rains",
  }]);
});

Deno.test("a container that must start alone waits while a user starts others", async () => {
  const host = new DockerModel("shop");
  stopped(host, "web", ["shop"], REFUSALS.unnamed);
  stopped(host, "db", ["shop"], REFUSALS.noLeader);
  const starts = async () => (await host.settle()).match(/start \w+/g) ?? [];
  host.noteDriverCall();
  assert.deepEqual(await starts(), ["start db"]);
  host.clock.pass(2_000);
  host.noteDriverCall();
  host.clock.pass(2_999);
  assert.deepEqual(await starts(), []);
  host.clock.pass(1);
  assert.deepEqual(await starts(), ["start web"]);
});
