/** What Kubernetes needs of a pod network. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { askFromHost, askFromImage, OUTSIDE, WHO_PATH } from "../lab.ts";
import { API_IP, PATIENCE_MS } from "./control_plane.ts";
import { deployment, pod, REFUSAL } from "./objects.ts";
import { PORTS, type Scene, WEB_IP } from "./scene.ts";

/** A claim, and its check. */
export type Point = readonly [title: string, check: () => Promise<unknown>];

/** How many pods start at once. `PODS=10` makes a trial quicker. */
const MANY = Number(Deno.env.get("PODS") ?? 100);

/** Waits for any answer, because kube-proxy learns of a pod after it runs. The first answer has to be the right one. */
export async function answers(ask: () => Promise<string>, wanted: string | RegExp): Promise<void> {
  const answer = (await waitFor("an answer", ask)).trim();
  if (typeof wanted === "string") assert.equal(answer, wanted);
  else assert.match(answer, wanted);
}

/** The ways that packets take. Each mode of kube-proxy has to pass them all. */
export async function pathPoints({ one, two, outside, plane }: Scene): Promise<readonly Point[]> {
  const [web, far] = [await plane.running("web"), await plane.running("far")];
  const fromPod = (name: string, address: string, wanted: string | RegExp = /^web /) => () =>
    answers(() => plane.inside(name, askFromImage(address)), wanted);
  const fromHost = (host: ClusterHost, address: string, wanted: string | RegExp = /^web /) => () =>
    answers(() => host.sh(askFromHost(address)), wanted);
  // A server of TLS refuses a plain request, which shows that it was reached.
  const knocks = (name: string, address: string) => () =>
    answers(
      () => plane.inside(name, `${askFromImage(address)} 2>&1 | grep HTTP/`),
      /400 Bad Request/,
    );
  const ofTwo = (port: number) => `${two.address}:${port}`;
  return [
    [
      "a pod reaches a pod of a different node, with its own address",
      fromPod("far", web, `web ${far}`),
    ],
    [
      "a pod has a way out, with its node's address",
      fromPod("far", OUTSIDE, `outside ${one.address}`),
    ],
    ["a hostPort answers from outside", fromHost(outside, ofTwo(PORTS.host), `web ${OUTSIDE}`)],
    [
      "kubelet's HTTP probe passes",
      () => plane.kubectl("wait", "--for=condition=Ready", "pod/probed"),
    ],
    ["a node reaches a pod of a different node", fromHost(one, web)],
    ["a ClusterIP answers a pod of a different node", fromPod("far", WEB_IP)],
    ["a ClusterIP answers a pod of the same node", fromPod("near", WEB_IP)],
    ["a ClusterIP answers the pod behind it", fromPod("web", WEB_IP)],
    ["a ClusterIP answers a node", fromHost(one, WEB_IP)],
    ["a ClusterIP keeps the client's address", fromPod("far", WEB_IP, `web ${far}`)],
    ["a NodePort answers on the pod's node", fromHost(outside, ofTwo(PORTS.node))],
    ["a NodePort answers on a different node", fromHost(outside, `${one.address}:${PORTS.node}`)],
    [
      "a NodePort with the policy Local keeps the client's address",
      fromHost(outside, ofTwo(PORTS.local), `web ${OUTSIDE}`),
    ],
    ["a pod reaches the API server on a different node", knocks("near", `${API_IP}:443`)],
    ["a pod reaches the API server on its own node", knocks("far", `${API_IP}:443`)],
    ["a pod reaches the kubelet of its own node", knocks("near", ofTwo(10250))],
    ["the API server's proxy reaches a pod", () => {
      const path = `/api/v1/namespaces/default/pods/web:80/proxy${WHO_PATH}`;
      return answers(() => plane.request("GET", path), /^web /);
    }],
    ["the API server reaches a webhook", () => {
      const path = "/api/v1/namespaces/default/secrets?dryRun=All";
      return waitFor(
        "the webhook's refusal",
        () =>
          plane.request("POST", path, { metadata: { name: "tried" } })
            .then(() => false, ({ output }) => output.stdout.includes(REFUSAL)),
      );
    }],
    ["CoreDNS in a pod resolves a Service", fromPod("near", "web.default.svc.cluster.local")],
  ];
}

/** How pods come and go. kube-proxy has no part in that. */
export function podPoints({ one, two, plane }: Scene): readonly Point[] {
  const leases = async () => {
    const list = "ls /run/agent/kubernetes/leases/agent-pods | grep '^[0-9]'";
    return [await one.sh(list), await two.sh(list)];
  };
  const many = async () => (await plane.get("pods?labelSelector=app=many")).items;
  let before: readonly string[];
  return [
    ["both nodes are ready", () => Promise.all([plane.ready(one), plane.ready(two)])],
    ["a pod whose name is no DNS label runs", () => plane.running("with.dots")],
    ["two namespaces have a pod of the same name", async () => {
      await waitFor("the namespace", () => plane.get("serviceaccounts/default", "other"));
      await plane.create(pod("web", one, { namespace: "other" }));
      assert.notEqual(await plane.running("web", "other"), await plane.running("web"));
    }],
    [`${MANY} pods run, and one pod reaches them all`, async () => {
      before = await leases();
      await plane.create(deployment("many", MANY));
      const rollout = () => plane.kubectl("rollout", "status", "deployment/many");
      await waitFor("the pods to run", rollout, 2 * PATIENCE_MS);
      const ips = new Set((await many()).map(({ status }) => status.podIP));
      const askAll = `for ip in ${[...ips].join(" ")}; do ${askFromImage("$ip")}; done`;
      assert.equal(await plane.inside("far", `${askAll} | grep -c ^many`), `${MANY}\n`);
      const failed = await plane.get("events?fieldSelector=reason=FailedCreatePodSandBox");
      assert.deepEqual(failed.items.map(({ message }) => message), []);
    }],
    ["they leave no address taken", async () => {
      await plane.kubectl("delete", "deployment", "many");
      const areFree = async () => `${await leases()}` === `${before}`;
      await waitFor("their addresses to be free", areFree, 2 * PATIENCE_MS);
    }],
  ];
}
