/**
 * The common parts of tests about roots and certificates. They read the hosts' files with openssl, and do not
 * believe the agent's own view.
 *
 * @module
 */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import type { AuthorityView } from "../../src/protocol/schema/mod.ts";
import { type ClusterHost, STATE_DIR } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

export const IDENTITY = `${STATE_DIR}/tls/identity.pem`;
export const ROOTS = `${STATE_DIR}/tls/roots.pem`;

export function readFile(host: ClusterHost, path: string): string {
  return Deno.readTextFileSync(host.lab.path(path));
}

/** When the host's certificate expires. */
export function notAfterMs(host: ClusterHost): number {
  const pem = readFile(host, IDENTITY);
  return Date.parse(new X509Certificate(pem.slice(pem.indexOf("-----BEGIN CERT"))).validTo);
}

export function authorityOf(manager: ClusterHost): Promise<AuthorityView> {
  return manager.socket.get<AuthorityView>("/v1/ca/status");
}

/** Waits until all members but these have replaced their certificates. */
export async function onlyPending(
  manager: ClusterHost,
  ...hosts: readonly ClusterHost[]
): Promise<void> {
  await waitFor("the other hosts to move", async () => {
    const { pending, rotation } = await authorityOf(manager);
    assert.deepEqual(pending.map(({ hostname }) => hostname), hosts.map(({ name }) => name).sort());
    return rotation !== "due";
  });
}

/** Waits until the hosts trust the same single root, which is not `old`, and have certificates of it. Returns it. */
export async function movedFrom(old: string, hosts: readonly ClusterHost[]): Promise<string> {
  const root = await waitFor("all hosts to trust only the new root", () => {
    const [first = "", ...others] = new Set(hosts.map((host) => readFile(host, ROOTS)));
    return others.length === 0 && first !== old && first.match(/BEGIN/g)?.length === 1 && first;
  });
  for (const host of hosts) await assertProfile(host);
  return root;
}

/** Checks the host's root and certificate strictly. Only a manager's is good for a server. */
export async function assertProfile(host: ClusterHost): Promise<void> {
  const { role } = await host.ready();
  const verify = `openssl verify -x509_strict -check_ss_sig -CAfile ${ROOTS}`;
  await host.sh(`${verify} ${ROOTS} && ${verify} -purpose sslclient ${IDENTITY}`);
  const asServer = await host.lab.output(["sh", "-c", `${verify} -purpose sslserver ${IDENTITY}`]);
  assert.equal(asServer.status === 0, role === "manager", asServer.stderr);
}

/** The HTTP status that a manager answers to a key and certificate; `000` when it ends the connection. */
export function statusWith(
  identityPem: string,
  manager: ClusterHost,
  path: string,
): Promise<string> {
  Deno.writeTextFileSync(manager.lab.path("/run/shown.pem"), identityPem);
  return manager.sh(
    "curl --silent --insecure --max-time 20 --cert /run/shown.pem --output /dev/null " +
      `--write-out '%{http_code}' https://${manager.address}:7443${path} || true`,
  );
}
