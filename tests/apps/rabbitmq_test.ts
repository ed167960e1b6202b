// needs: root vxlan nft rules all-cpus
// uses: rabbitmq-image
import assert from "node:assert/strict";
import { blocksOf } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { importImage } from "./images.ts";
import {
  inProject,
  onEach,
  powerOff,
  powerOn,
  untilWorkloadsAreWell,
  useExample,
  withScene,
} from "./scene.ts";

/** How long nodes may take to start. RabbitMQ itself waits this long for its peers. */
const START_MS = 300_000;

Deno.test("the example of RabbitMQ", (t) =>
  withScene(3, async ({ lab, hosts, outside }) => {
    const [first, ...others] = hosts;
    const [create, start] = blocksOf("examples/rabbitmq/README.md");
    /** Calls the management API at a host's published port. */
    const api = async (host, method, path, body?) =>
      JSON.parse(
        await outside.lab.exec(
          ...`curl -fsS -m 20 -u admin:4711 -H content-type:application/json -X ${method}`.split(
            " ",
          ),
          ...body === undefined ? [] : ["-d", JSON.stringify(body)],
          `http://${host.address}:15672/api/${path}`,
        ) || "null",
      );
    /** Waits until the nodes of exactly these hosts get connections, and run as one cluster. */
    const untilRunning = (running) =>
      waitFor(`a cluster of ${running.length} nodes`, async () => {
        const [{ replicas }] = (await running[0].socket.get("/v1/services")).items;
        assert.equal(replicas.filter(({ state }) => state === "ready").length, running.length);
        const nodes = await api(running[0], "GET", "nodes");
        assert.deepEqual(
          nodes.filter((node) => node.running).map(({ name }) => name).sort(),
          running.map(({ name }) => `rabbit@mq-${name}`),
        );
        return true;
      }, START_MS);
    const confirmed = [];
    const publish = async (host, payload) => {
      const message = {
        routing_key: "orders",
        payload,
        payload_encoding: "string",
        properties: { delivery_mode: 2 },
      };
      await waitFor(
        `the queue to confirm "${payload}"`,
        async () => (await api(host, "POST", "exchanges/%2F/amq.default/publish", message)).routed,
      );
      confirmed.push(payload);
    };

    await importImage(hosts, "rabbitmq:3.10-management");
    await useExample(hosts, "rabbitmq");
    await inProject(first, create);
    const startOn = (host) => inProject(host, `COOKIE=biscuit PASSWORD=4711\n${start}`);
    await startOn(first);
    await untilRunning([first]);
    await onEach(others, startOn);
    await untilRunning(hosts);
    const quorum = { durable: true, arguments: { "x-queue-type": "quorum" } };
    await api(first, "PUT", "queues/%2F/orders", quorum);
    await publish(first, "formed");

    await t.step("the queue takes messages without its leader's host", async () => {
      const lost = await waitFor("the queue's leader", async () => {
        const { leader } = await api(first, "GET", "queues/%2F/orders");
        return hosts.find(({ name }) => `rabbit@mq-${name}` === leader);
      });
      const left = hosts.filter((host) => host !== lost);
      await powerOff(lab, [lost]);
      await untilRunning(left);
      await publish(left[0], "lost");
      await powerOn(lab, [lost]);
      await untilRunning(hosts);
    });

    await t.step("all confirmed messages survive a power cut of all hosts", async () => {
      await powerOff(lab, hosts);
      await powerOn(lab, hosts);
      await untilRunning(hosts);
      await publish(first, "booted");
      const request = { count: 100, ackmode: "ack_requeue_false", encoding: "auto" };
      const messages = await api(first, "POST", "queues/%2F/orders/get", request);
      // A message whose confirmation was lost has been sent again.
      assert.deepEqual([...new Set(messages.map(({ payload }) => payload))], confirmed);
      await untilWorkloadsAreWell(first);
    });
  }));
