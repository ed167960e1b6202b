/** The control plane of Kubernetes on one host of the lab, as plain processes, and what tests ask it. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { HOME, programs, startDaemon, writeFile } from "../lab.ts";

/** The defaults of `agent network create --kubernetes`. */
export const POD_RANGE = "10.244.0.0/16";
export const SERVICE_RANGE = "10.96.0.0/12";
/** The API server's Service. */
export const API_IP = "10.96.0.1";
/** Where kubelet tells pods to ask for names. */
export const DNS_IP = "10.96.0.10";

/** Each node has the certificate, its key and the kubeconfig here. */
export const DIRECTORY = "/etc/kubernetes";
export const CERTIFICATE = `${DIRECTORY}/cert.pem`;
export const KEY = `${DIRECTORY}/key.pem`;
export const KUBECONFIG = `${DIRECTORY}/kubeconfig`;

/** How long a program of Kubernetes may take to do something. In the guest, one takes a minute to start. */
export const PATIENCE_MS = Deno.env.get("AGENT_LAB") === "guest" ? 400_000 : 180_000;

/** One certificate serves as root, for the API server and for the webhook. All programs share one token. */
export class ControlPlane {
  readonly host: ClusterHost;
  readonly #programs: string;

  private constructor(host: ClusterHost, directory: string) {
    this.host = host;
    this.#programs = directory;
  }

  /** Starts etcd and the API server on `host`, and gives the `nodes` their files. Resolves when the API answers. */
  static async start(host: ClusterHost, nodes: readonly ClusterHost[]): Promise<ControlPlane> {
    const plane = new ControlPlane(host, await programs());
    await plane.#writeCredentials(nodes);
    const etcd = "http://127.0.0.1:2379";
    plane.#start("etcd", [
      "--data-dir=/var/lib/etcd",
      `--listen-client-urls=${etcd}`,
      `--advertise-client-urls=${etcd}`,
      "--listen-peer-urls=http://127.0.0.1:2380",
    ]);
    plane.#start("kube-apiserver", [
      `--etcd-servers=${etcd}`,
      `--advertise-address=${host.address}`,
      `--service-cluster-ip-range=${SERVICE_RANGE}`,
      `--token-auth-file=${DIRECTORY}/tokens`,
      `--tls-cert-file=${CERTIFICATE}`,
      `--tls-private-key-file=${KEY}`,
      `--service-account-key-file=${CERTIFICATE}`,
      `--service-account-signing-key-file=${KEY}`,
      `--service-account-issuer=https://${host.address}:6443`,
      "--kubelet-preferred-address-types=InternalIP",
    ]);
    await waitFor("the API server", () => plane.request("GET", "/readyz"), PATIENCE_MS);
    return plane;
  }

  /** Starts the controllers and the scheduler. They hand out no prefixes: the agent does. */
  async startControllers(): Promise<void> {
    const alone = [`--kubeconfig=${KUBECONFIG}`, "--leader-elect=false", "--secure-port=0"];
    this.#start("kube-controller-manager", [
      ...alone,
      `--root-ca-file=${CERTIFICATE}`,
      `--service-account-private-key-file=${KEY}`,
    ]);
    this.#start("kube-scheduler", alone);
    await waitFor("the controllers", () => this.get("serviceaccounts/default"), PATIENCE_MS);
  }

  /** Runs kubectl, which must succeed. */
  kubectl(...args: readonly string[]): Promise<string> {
    const program = [`${this.#programs}/kubectl`, `--kubeconfig=${KUBECONFIG}`];
    return this.host.lab.exec("env", `HOME=${HOME}`, "timeout", "170", ...program, ...args);
  }

  /** A request to the API, which must succeed. curl starts in a tenth of kubectl's time, so tests poll with this. */
  request(method: string, path: string, body?: unknown): Promise<string> {
    return this.host.lab.exec(
      ...["curl", "-sS", "--fail-with-body", "-m", "30", "--cacert", CERTIFICATE, "-X", method],
      ...["-H", `@${DIRECTORY}/headers`, `https://${this.host.address}:6443${path}`],
      ...(body === undefined ? [] : ["--data-binary", JSON.stringify(body)]),
    );
  }

  /** An object or a list of the core group: `pods/web`. */
  async get(path: string, namespace = "default") {
    return JSON.parse(await this.request("GET", `/api/v1/namespaces/${namespace}/${path}`));
  }

  /** Makes objects. */
  async create(...items: readonly object[]): Promise<void> {
    writeFile(this.host, "/run/objects.json", { apiVersion: "v1", kind: "List", items });
    await this.kubectl("create", "--validate=false", "-f", "/run/objects.json");
  }

  /** Waits until a pod runs, and returns its address. */
  running(name: string, namespace = "default"): Promise<string> {
    return waitFor(`the pod ${name} to run`, async () => {
      const { status } = await this.get(`pods/${name}`, namespace);
      if (status.phase === "Running") return status.podIP;
      const about = `events?fieldSelector=type=Warning,involvedObject.name=${name}`;
      throw new Error((await this.get(about, namespace)).items.at(-1)?.message ?? status.phase);
    }, PATIENCE_MS);
  }

  /** Runs a shell line in a pod, which must succeed. */
  inside(pod: string, line: string): Promise<string> {
    return this.kubectl("exec", pod, "--", "sh", "-c", line);
  }

  /** A node's condition `Ready`. */
  async readiness(node: ClusterHost): Promise<{ status: string; message: string }> {
    const { status } = JSON.parse(await this.request("GET", `/api/v1/nodes/${node.name}`));
    return status.conditions.find(({ type }: { type: string }) => type === "Ready");
  }

  /** Waits until a node is ready. */
  async ready(node: ClusterHost): Promise<void> {
    await waitFor(`the node ${node.name} to be ready`, async () => {
      const { status, message } = await this.readiness(node);
      if (status !== "True") throw new Error(message);
      return true;
    }, PATIENCE_MS);
  }

  #start(name: string, args: readonly string[]): void {
    startDaemon(this.host, name, [`${this.#programs}/${name}`, ...args]);
  }

  async #writeCredentials(nodes: readonly ClusterHost[]): Promise<void> {
    const { host } = this;
    const token = crypto.randomUUID();
    writeFile(host, `${DIRECTORY}/tokens`, `${token},admin,admin,system:masters\n`);
    const headers = `Authorization: Bearer ${token}\nContent-Type: application/json\n`;
    writeFile(host, `${DIRECTORY}/headers`, headers);
    await host.sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
      -subj /CN=lab -keyout ${KEY} -out ${CERTIFICATE} \
      -addext subjectAltName=IP:${host.address},IP:${API_IP},DNS:hook.default.svc`);
    const cluster = {
      server: `https://${host.address}:6443`,
      "certificate-authority": CERTIFICATE,
    };
    for (const node of nodes) {
      for (const path of [CERTIFICATE, KEY]) {
        writeFile(node, path, Deno.readTextFileSync(host.lab.path(path)));
      }
      writeFile(node, KUBECONFIG, {
        apiVersion: "v1",
        kind: "Config",
        "current-context": "lab",
        contexts: [{ name: "lab", context: { cluster: "lab", user: "lab" } }],
        clusters: [{ name: "lab", cluster }],
        users: [{ name: "lab", user: { token } }],
      });
    }
  }
}
