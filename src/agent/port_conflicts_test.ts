/** Ports that are in use on hosts, from the host's answer to the command's warning. */
import assert from "node:assert/strict";
import { decodeUtf8 } from "../base/mod.ts";
import { realClock } from "../base/testing/clock.ts";
import { reportPortConflicts } from "../host/report/port_conflicts.ts";
import { systemRandom } from "../lib/sys/mod.ts";
import { HostQuestions } from "../manager/cluster/nodes/host_questions.ts";
import { surveyPorts } from "../manager/cluster/nodes/port_survey.ts";
import { Level } from "../protocol/mod.ts";
import { portReport } from "../protocol/schema/service.ts";
import { Scene } from "./testing/cli_scene.ts";

const node = (id, facts = {}, more = {}) => ({
  id,
  facts: { hostname: id, gateway: "ok", featureLevel: Level.tenants, ...facts },
  ...more,
});

/** A cluster whose hosts all have a program at TCP port 8080 of IPv4. */
async function sceneWith(nodes, holder = "nginx (pid 812)") {
  const scene = Object.assign(new Scene(), { asked: [] });
  const findPortHolder = ({ protocol, hostAddress, hostPort }) =>
    protocol === "tcp" && hostPort === 8080 && !hostAddress ? holder : null;
  const questions = new HostQuestions({
    clock: realClock,
    send: (nodeId, kind, order) => {
      scene.asked.push(nodeId);
      const request = ({ body }) => {
        questions.take(nodeId, kind, portReport.parse(JSON.parse(decodeUtf8(body))));
        return { status: 204 };
      };
      const header = JSON.parse(JSON.stringify(order));
      void reportPortConflicts(header, { overlay: { findPortHolder }, link: { request } });
    },
  });
  const isReachable = (id) => id !== "away";
  scene.control.portSurvey = (ports) =>
    surveyPorts({ random: systemRandom, nodes, isReachable, questions }, ports);
  await scene.must("network create shop");
  return scene;
}

const ADD = "service add shop web --port 80";

Deno.test("service add succeeds, and warns about each host on which its port is in use", async () => {
  await using scene = await sceneWith([node("b"), node("a")]);
  const { code, stdout, stderr } = await scene.run(
    `${ADD} --publish 9090:80 --publish 8080:80 --json`,
  );
  const { warnings } = JSON.parse(stdout);
  assert.deepEqual([code, warnings.length], [0, 1]);
  assert.match(warnings[0], /^Port 8080\/tcp is in use on a by nginx \(pid 812\), on b by nginx/);
  assert.match(stderr, /Warning: Port 8080/);
  assert.equal((await scene.run(`${ADD} --publish [::]:8080:80`)).stderr, "");
});

Deno.test("only connected hosts of this release that open ingress ports are asked", async () => {
  await using scene = await sceneWith([
    node("hub"),
    node("away"),
    node("old", { featureLevel: Level.unattended }),
    node("bare", { gateway: "no nftables" }),
    node("spoke", {}, { isSpoke: true }),
  ]);
  await scene.must(ADD);
  assert.deepEqual(scene.asked, []);
  await scene.must(`${ADD} --publish 8080:80`);
  assert.deepEqual(scene.asked, ["hub"]);
});

Deno.test("a warning stays short and printable, whatever the hosts answer", async () => {
  const nodes = Array.from({ length: 50 }, (_, at) => node(`h${at}`));
  await using scene = await sceneWith(nodes, `a\x1b[2J\n${"b".repeat(5000)}`);
  const [warning] = JSON.parse(await scene.must(`${ADD} --publish 8080:80 --json`)).warnings;
  assert.match(warning, /^[ -~]{1,1000}$/);
  assert.match(warning, /and on 45 more/);
});

Deno.test("a host that does not answer is not taken to have the port free", async () => {
  await using scene = await sceneWith([]);
  const ports = { random: systemRandom, nodes: [node("slow")], isReachable: () => true };
  scene.control.portSurvey = (asked) => surveyPorts({ ...ports, questions: { ask() {} } }, asked);
  assert.match((await scene.run(`${ADD} --publish 8080:80`)).stderr, /Cannot tell .* on slow/);
});

Deno.test("apply warns about a new port that is in use, and an unchanged file asks no host", async () => {
  await using scene = await sceneWith([node("a")]);
  const file =
    "networks:\n- name: shop\n  services:\n  - { name: web, port: 80, publish: 8080:80 }";
  assert.match((await scene.run("apply f", file)).stderr, /line 4: Port 8080\/tcp is in use on a/);
  await scene.must("apply f", file);
  assert.deepEqual(scene.asked, ["a"]);
});

Deno.test("a port that is in use is found anywhere in a long range", async () => {
  await using scene = await sceneWith([node("a")]);
  const line = "service add shop web --port all --publish 8000-8099:8000-8099 --json";
  const { warnings } = JSON.parse(await scene.must(line));
  assert.deepEqual(warnings.map((one) => one.split(" by ")[0]), ["Port 8080/tcp is in use on a"]);
});
