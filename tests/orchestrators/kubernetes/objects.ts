/** The objects that the tests give to Kubernetes. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { SERVE } from "../lab.ts";
import { CERTIFICATE, KEY } from "./control_plane.ts";
import { IMAGE } from "./node.ts";

/** What differs from the usual pod. */
export interface PodOptions {
  readonly namespace?: string;
  readonly container?: object;
  readonly spec?: object;
  /** Files and directories of the node, by their path in the pod. */
  readonly borrows?: Readonly<Record<string, string>>;
}

/** A pod whose web server answers as `name`. */
export function podSpec(name: string, { container, spec, borrows = {} }: PodOptions = {}): object {
  const mounts = Object.entries(borrows).map(([mountPath, path], n) => ({ mountPath, path, n }));
  return {
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: 1,
    volumes: mounts.map(({ path, n }) => ({ name: `borrowed${n}`, hostPath: { path } })),
    containers: [{
      name: "main",
      image: IMAGE,
      imagePullPolicy: "Never",
      command: SERVE,
      env: [{ name: "WHO", value: name }],
      volumeMounts: mounts.map(({ mountPath, n }) => (
        { name: `borrowed${n}`, mountPath, readOnly: true }
      )),
      ...container,
    }],
    ...spec,
  };
}

/** Such a pod on a node, with the label `app=NAME`. */
export function pod(name: string, node: ClusterHost, options: PodOptions = {}): object {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: options.namespace ?? "default", labels: { app: name } },
    spec: { nodeName: node.name, ...podSpec(name, options) },
  };
}

/** A Service with one port in front of the pod `app`. */
export function service(name: string, app: string, port: object, spec: object = {}): object {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { selector: { app }, ports: [port], ...spec },
  };
}

/** Such pods wherever the scheduler puts them. */
export function deployment(name: string, replicas: number): object {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec(name) },
    },
  };
}

/** What the webhook says to every request. */
export const REFUSAL = "refused by the pod hook";

const WEBHOOK_SERVER = `
import json, ssl
from http.server import BaseHTTPRequestHandler, HTTPServer
class Refuser(BaseHTTPRequestHandler):
    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        verdict = dict(uid=asked["request"]["uid"], allowed=False, status=dict(message="${REFUSAL}"))
        body = json.dumps(dict(apiVersion=asked["apiVersion"], kind=asked["kind"], response=verdict))
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Type: application/json\\r\\n")
        self.wfile.write(b"Content-Length: %d\\r\\n\\r\\n%s" % (len(body), body.encode()))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/cert.pem", "/key.pem")
server = HTTPServer(("", 443), Refuser)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()`;

/** A pod, its Service, and the rule that has the API server ask it about each new Secret. */
export function webhook(node: ClusterHost): object[] {
  return [
    pod("hook", node, {
      container: { command: ["/usr/bin/python3", "-c", WEBHOOK_SERVER] },
      borrows: { "/usr": "/usr", "/cert.pem": CERTIFICATE, "/key.pem": KEY },
      spec: { dnsPolicy: "Default" },
    }),
    service("hook", "hook", { port: 443 }),
    {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata: { name: "hook" },
      webhooks: [{
        name: "hook.lab.invalid",
        admissionReviewVersions: ["v1"],
        sideEffects: "None",
        rules: [
          { apiGroups: [""], apiVersions: ["v1"], resources: ["secrets"], operations: ["CREATE"] },
        ],
        clientConfig: {
          service: { namespace: "default", name: "hook" },
          caBundle: Deno.readFileSync(node.lab.path(CERTIFICATE)).toBase64(),
        },
      }],
    },
  ];
}
