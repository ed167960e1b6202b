import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { ContainerView } from "./view.ts";

/** A view of a dockerd with one running container, `web`. */
async function scene() {
  const clock = new HandClock();
  const docker = { requests: [], containers: new Map(), watches: new Map(), runs: true };
  const put = (Id, Status, Error = "") =>
    docker.containers.set(Id, {
      Id,
      Name: `/${Id}`,
      State: { Status, Error },
      NetworkSettings: {
        Networks: { shop: { EndpointID: Status === "running" ? `ep-${Id}` : "" } },
      },
    });
  const answer = (request, value) => {
    docker.requests.push(request);
    return Promise.resolve(docker.lock).then(value);
  };
  const view = new ContainerView({
    clock,
    watcher: {
      watchDirectories: () => ({ addOnce: (...all) => docker.watches.set(...all), close() {} }),
    },
    dockerd: {
      runs: () => docker.runs,
      findDataRoot: () => Promise.resolve("/data"),
      follow(_actions, _signal, onEvent, onEnd) {
        docker.send = (Action, ID) => onEvent({ Type: "container", Action, Actor: { ID } });
        docker.end = onEnd;
        return answer("events", () => {});
      },
      networks: () => answer("networks", () => []),
      all: () =>
        answer(
          "list",
          () =>
            [...docker.containers.values()].map(({ Id, State, NetworkSettings }) => (
              { Id, Names: [`/${Id}`], State: State.Status, NetworkSettings }
            )),
        ),
      container: (id) => answer(id, () => docker.containers.get(id) ?? null),
    },
  });
  /** Resolves with the requests of that time. */
  const pass = async (ms = 0) => {
    for (let left = ms; left >= 0; left -= 100) {
      await new Promise((resolve) => setImmediate(resolve));
      clock.pass(Math.min(left, 100));
    }
    return docker.requests.splice(0).join(" ");
  };
  put("web", "running");
  void view.open();
  assert.equal(await pass(), "events networks list web");
  const states = () =>
    view.known().map(({ Id, State }) => `${Id} ${State.Status}`).toArray().join();
  return { view, docker, put, pass, states };
}

Deno.test("an idle view sends dockerd two requests in two minutes", async () => {
  const { view, pass } = await scene();
  assert(view.isComplete);
  assert.equal(await pass(230_000), "networks list");
});

Deno.test("an event costs an inspection of its container alone", async () => {
  const { view, docker, put, pass, states } = await scene();
  put("db", "running");
  docker.send("start", "db");
  assert(!view.isComplete && !view.isCurrent("db"));
  assert.equal(await pass(), "db");
  assert.equal(view.withEndpoint("ep-db").Id, "db");
  docker.send("destroy", "db");
  assert.deepEqual([await pass(), states(), view.withEndpoint("ep-db")], [
    "",
    "web running",
    undefined,
  ]);
});

Deno.test("an event during an inspection causes another", async () => {
  const { docker, pass } = await scene();
  const { promise, resolve } = Promise.withResolvers();
  docker.lock = promise;
  for (const action of ["pause", "unpause", "rename"]) docker.send(action, "web");
  resolve();
  assert.equal(await pass(), "web web");
});

Deno.test("a failed start, which has no event, is noticed by the container's directory", async () => {
  const { view, docker, put, pass } = await scene();
  docker.watches.clear();
  put("web", "exited");
  docker.send("die", "web");
  await pass();
  put("web", "exited", "port is taken");
  docker.watches.get("/data/containers/web")();
  assert.equal(await pass(200), "web");
  assert.equal([...view.known()][0].State.Error, "port is taken");
});

Deno.test("the audit finds what events have missed", async () => {
  const { docker, put, pass, states } = await scene();
  docker.containers.delete("web");
  put("db", "running");
  assert.deepEqual([await pass(121_000), states()], ["networks list db", "db running"]);
});

Deno.test("a stopped dockerd gets no request, its last word holds, and all is read again afterwards", async () => {
  const { view, docker, put, pass, states } = await scene();
  docker.runs = false;
  docker.end();
  assert.deepEqual([await pass(10_000), view.isLive, states()], ["", false, "web running"]);
  put("web", "exited");
  docker.runs = true;
  docker.watches.get("/run")();
  assert.deepEqual([await pass(200), states()], ["events networks list web", "web exited"]);
});
