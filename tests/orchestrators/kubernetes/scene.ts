/** Kubernetes on two hosts, set up as docs/attach/kubernetes.md says, with the pods and Services that the tests ask. */
import { loadBridgeNetfilter } from "../../containers/pods.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import type { TestLab } from "../../lab/hosts.ts";
import type { PathEnd } from "../../lab/traffic/udp_pair.ts";
import { type OrchestratorLab, programs, WHO_PATH, writeFile } from "../lab.ts";
import { ControlPlane, DIRECTORY, DNS_IP } from "./control_plane.ts";
import { installPlugins, startKubelet } from "./node.ts";
import { pod, service, webhook } from "./objects.ts";

/** The Service in front of the pod `web`. */
export const WEB_IP = "10.96.0.20";
/** Ports of the nodes that lead to the pod `web`. `local` is a NodePort with `externalTrafficPolicy: Local`. */
export const PORTS = { host: 8080, node: 30080, local: 30081 } as const;

/** `one` has the control plane and the pod `far`. `two` has the pods `web` and `near`. */
export interface Scene {
  readonly lab: TestLab;
  readonly one: ClusterHost;
  readonly two: ClusterHost;
  readonly outside: ClusterHost;
  readonly plane: ControlPlane;
}

/** Makes the network `pods`, and starts all but the controllers and kube-proxy. Resolves when both nodes are ready. */
export async function startKubernetes(
  { lab, cluster, outside }: OrchestratorLab,
  ...networkFlags: readonly string[]
): Promise<Scene> {
  const [one, two] = [cluster.host(1), cluster.host(2)];
  await one.must("network", "create", "pods", "--kubernetes", ...networkFlags);
  loadBridgeNetfilter();
  const plane = await ControlPlane.start(one, [one, two]);
  for (const node of [one, two]) {
    await installPlugins(node);
    await startKubelet(node);
  }
  // The runtime is up already, so it has to notice the configuration.
  for (const node of [one, two]) await node.must("kubernetes", "enable", "pods");
  for (const node of [one, two]) await plane.ready(node);
  return { lab, one, two, outside, plane };
}

/** Starts the pods and their Services. */
export async function deploy({ one, two, plane }: Scene): Promise<void> {
  writeFile(one, `${DIRECTORY}/Corefile`, ".:53 {\n  kubernetes cluster.local\n}\n");
  const probe = { httpGet: { path: WHO_PATH, port: 80 }, periodSeconds: 2, timeoutSeconds: 5 };
  await plane.create(
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } },
    pod("web", two, { container: { ports: [{ containerPort: 80, hostPort: PORTS.host }] } }),
    pod("near", two),
    pod("far", one),
    pod("probed", two, { container: { readinessProbe: probe } }),
    pod("with.dots", one),
    pod("dns", one, {
      container: { command: ["/coredns", "-conf", "/Corefile"] },
      borrows: { "/coredns": `${await programs()}/coredns`, "/Corefile": `${DIRECTORY}/Corefile` },
      spec: { automountServiceAccountToken: true, dnsPolicy: "Default" },
    }),
    service("web", "web", { port: 80, nodePort: PORTS.node }, {
      type: "NodePort",
      clusterIP: WEB_IP,
    }),
    service("local", "web", { port: 80, nodePort: PORTS.local }, {
      type: "NodePort",
      externalTrafficPolicy: "Local",
    }),
    service("dns", "dns", { port: 53, protocol: "UDP" }, { clusterIP: DNS_IP }),
    ...webhook(two),
  );
  for (const name of ["web", "near", "far", "probed", "dns", "hook"]) await plane.running(name);
}

/** The namespace of the pod with this address, for sockets of the test's own. */
export async function podEnd(node: ClusterHost, ip: string): Promise<PathEnd> {
  const name = await node.sh(`cd /run/netns && for name in cni-*; do
    ip -n $name -o address | grep -qF ' ${ip}/' && printf %s $name && exit; done`);
  return { netns: node.lab.path(`/run/netns/${name}`), ip };
}
