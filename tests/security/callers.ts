/**
 * Everyone who may knock at a manager. Real hosts live through a root rotation, a recovery, a demotion and removals.
 * The rotation comes first, and none follows: so only the state can refuse the later ones.
 *
 * @module
 */
import assert from "node:assert/strict";
import { createPublicKey } from "node:crypto";
import { decodeBase64url, encodeBase64url, type Id, type Role } from "../../src/base/mod.ts";
import { readCertificate } from "../../src/lib/ca/encoding/certificate.ts";
import {
  certificateToPem,
  createKeyAndCsr,
  createRoot,
  issue,
  parseToken,
  type Root,
} from "../../src/lib/ca/mod.ts";
import {
  forge,
  HOUR_MS,
  names,
  utcTime,
  workerExtensions,
} from "../../src/lib/ca/testing/forge.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import { openBackup, parseRecoveryKey } from "../../src/manager/cluster/mod.ts";
import type { ClusterState } from "../../src/manager/state/mod.ts";
import type { LoginReply } from "../../src/model/mod.ts";
import type { AuthorityView, OperatorCreated } from "../../src/protocol/schema/mod.ts";
import { type ClusterHost, STATE_DIR } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";

/** One who knocks. */
export interface Caller {
  /** Key and certificate in PEM; null: it shows none. */
  readonly pem: string | null;
  /** Its names in the table of allowed callers, for a new session. */
  readonly rights: readonly string[];
}

/** Key and certificate of a node or an operator. */
interface Holder {
  readonly id: Id;
  readonly pem: string;
}

/** Number of hosts that {@linkcode makeCallers} needs. */
export const HOSTS = 8;

/** Leaves the first host as the only manager, and no other agent running. `workerId` is the node of `worker`. */
export async function makeCallers(hosts: readonly ClusterHost[]) {
  const { first, oldRoot, ...nodes } = await liveThroughHistory(hosts);
  const { manager, worker } = nodes;
  const [operator, viewer] = [
    await logIn(first, "olga", "operator"),
    await logIn(first, "vera", "viewer"),
  ];
  const removedOperator = await logIn(first, "rita", "operator");
  await first.must("operator", "rm", "rita");

  const state = await stateOf(first);
  assert.equal(state.rootHistory.rootNumber, 1, "the root was replaced only once");
  const { clusterId } = state;
  const root = rootOf(state);
  const foreignRoot = await createRoot({
    clusterId,
    serial: systemRandom.bytes(16),
    nowMs: Date.now(),
  });
  const sign = async (by: Root, role: Role, { id, pem }: Holder, aheadMs = 0) => {
    const key = keyOf(pem);
    const signer = { root: by.certificate, rootKey: by.privateKey, serial: systemRandom.bytes(16) };
    const dates = { nowMs: Date.now() + aheadMs, lifetimeMs: HOUR_MS / 4 };
    return key +
      certificateToPem(
        await issue({ ...signer, ...dates, clusterId, role, id, publicKey: spkiOf(key) }),
      );
  };
  const withNewKey = ({ id }: Holder): Holder => ({ id, pem: createKeyAndCsr().privateKey });
  const as = (pem: string | null, ...rights: string[]): Caller => ({ pem, rights });
  const callers: Readonly<Record<string, Caller>> = {
    "no certificate": as(null, "anonymous"),
    "manager": as(manager.pem, "manager"),
    "worker": as(worker.pem, "worker", "worker*"),
    "other worker": as(nodes.otherWorker.pem, "worker"),
    "operator": as(operator.pem, "operator"),
    "viewer": as(viewer.pem, "viewer"),
    // These hold a key that is on record, and may ask for a good certificate.
    "expired": as(await sign(root, "worker", worker, -HOUR_MS / 2), "recovering"),
    "not yet valid": as(await sign(root, "worker", worker, 2 * HOUR_MS), "recovering"),
    "demoted manager": as(nodes.demoted.pem, "recovering"),
    "worker that has forged a manager's certificate": as(
      await sign(root, "manager", worker),
      "recovering",
    ),
    "old root: a member that has slept": as(nodes.sleeper.pem, "recovering"),
    "foreign authority, for a member's key": as(
      await sign(foreignRoot, "manager", worker),
      "recovering",
    ),
    "forged admin, for a member's key": as(forgeAdmin(root, clusterId, worker), "recovering"),
    // These get nothing.
    "old root: a forged manager": as(await sign(oldRoot, "manager", withNewKey(manager))),
    "foreign authority": as(await sign(foreignRoot, "manager", withNewKey(manager))),
    "old incarnation": as(nodes.oldIncarnation.pem),
    "removed manager": as(nodes.removedManager.pem),
    "removed worker": as(nodes.removedWorker.pem),
    "removed operator": as(removedOperator.pem),
    "expired operator": as(await sign(root, "operator", operator, -HOUR_MS / 2)),
    "forged admin": as(forgeAdmin(root, clusterId, withNewKey(manager))),
    "forged operator": as(await sign(root, "operator", withNewKey(operator))),
    "forged worker": as(await sign(root, "worker", withNewKey(worker))),
    "forged leader": as(await sign(root, "manager", withNewKey(manager))),
  };
  return { callers, workerId: worker.id };
}

/** The cluster's state, by way of a backup. */
export async function stateOf(manager: ClusterHost): Promise<ClusterState> {
  const { file, key } = await manager.socket.post<{ file: string; key: string }>(
    "/v1/cluster/backup",
    {},
  );
  return openBackup(decodeBase64url(file), parseRecoveryKey(key), systemRandom);
}

async function liveThroughHistory([first, ...fresh]: readonly ClusterHost[]) {
  assert.ok(first !== undefined);
  const join = async (role: "manager" | "worker") => {
    const host = fresh.shift();
    assert.ok(host !== undefined);
    await host.must("join", first.address, "--token", (await first.createToken({ role })).token);
    return host;
  };
  const stop = async (host: ClusterHost) => {
    await host.killAgent();
    return holderOf(host);
  };
  await first.must("init");
  const oldRoot = rootOf(await stateOf(first));
  const sleeper = await stop(await join("worker"));
  await first.socket.post("/v1/ca/rotate", {});
  await first.socket.post("/v1/ca/give-up", { node: sleeper.id });
  await waitFor(
    "the old root to go",
    async () => (await first.socket.get<AuthorityView>("/v1/ca/status")).rotation === "none",
  );

  const oldIncarnation = await stop(await join("manager"));
  await first.killAgent();
  await first.must("init", "--recover");

  const [second, third] = [await join("manager"), await join("manager")];
  await voters([first], 3);
  const [demoted, removedManager] = [await stop(second), holderOf(third)];
  await first.must("node", "demote", second.name, "--no-rotate");
  await voters([first], 2);
  await first.must("node", "rm", third.name, "--no-rotate");
  await voters([first], 1);

  const [worker, otherWorker] = [
    await stop(await join("worker")),
    await stop(await join("worker")),
  ];
  const removedWorker = await stop(await join("worker"));
  await first.must("node", "rm", removedWorker.id);
  const former = { oldRoot, oldIncarnation, demoted, removedManager, removedWorker };
  return { first, manager: holderOf(first), sleeper, worker, otherWorker, ...former };
}

function holderOf({ lab }: ClusterHost): Holder {
  const read = (name: string) => Deno.readTextFileSync(lab.path(`${STATE_DIR}/${name}`));
  return { id: JSON.parse(read("node.json")).nodeId, pem: read("tls/identity.pem") };
}

async function logIn({ socket }: ClusterHost, name: string, role: string): Promise<Holder> {
  const { id, token } = await socket.post<OperatorCreated>("/v1/operators", { name, role });
  const { privateKey, csr } = createKeyAndCsr();
  const request = {
    secret: encodeBase64url(parseToken(token, "login").secret),
    csr: encodeBase64url(csr),
  };
  const { certificate } = await socket.post<LoginReply>("/v1/login", request);
  return { id, pem: privateKey + certificateToPem(decodeBase64url(certificate)) };
}

function rootOf({ authority: { roots: [root = ""], rootKey } }: ClusterState): Root {
  return { certificate: decodeBase64url(root), privateKey: decodeBase64url(rootKey) };
}

function keyOf(pem: string): string {
  return pem.split("-----BEGIN CERTIFICATE")[0] ?? "";
}

function spkiOf(privateKeyPem: string): Uint8Array {
  return new Uint8Array(createPublicKey(privateKeyPem).export({ format: "der", type: "spki" }));
}

/** The authority knows no such role, so the certificate is written by hand. */
function forgeAdmin(root: Root, clusterId: Id, { id, pem }: Holder): string {
  const privateKey = keyOf(pem);
  const uri = `uri:agent://${clusterId}/admin/${id}`;
  return privateKey + certificateToPem(forge({
    issuer: readCertificate(root.certificate).subject,
    signer: root.privateKey,
    spki: spkiOf(privateKey),
    notBefore: utcTime(Date.now() - HOUR_MS),
    notAfter: utcTime(Date.now() + HOUR_MS),
    extensions: Object.values({ ...workerExtensions(), names: names(uri) }),
  }));
}
