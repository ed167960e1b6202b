/**
 * Demonstrates the life of the authority: a renewal, a root rotation, the removal of a manager, and what that
 * manager can still do with a copy of its disk.
 *
 * @module
 */
import { decodeBase64url } from "../../src/base/mod.ts";
import { certificateToPem, checkCsr, createKeyAndCsr, issue } from "../../src/lib/ca/mod.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import type { ClusterState } from "../../src/manager/state/mod.ts";
import { stateOnDisk } from "../../tests/lab/cluster/managers.ts";
import { waitFor } from "../../tests/lab/cluster/wait.ts";
import type { TestHost } from "../../tests/lab/hosts.ts";
import { IDENTITY, ROOTS } from "../../tests/pki/authority.ts";
import { demonstrate, type Stage } from "./demo_stage.ts";

const SHOW = ["openssl", "x509", "-in", IDENTITY, "-noout", "-serial", "-issuer", "-enddate"];
const VERIFY = ["openssl", "verify", "-x509_strict", "-CAfile", ROOTS];

async function renew({ demo, narrator, hosts: [one, two] }: Stage): Promise<void> {
  narrator.chapter("Certificate renewal");
  narrator.say("Hosts renew their certificates automatically. You can also force a renewal.");
  const before = await demo.must(two, ...SHOW);
  await demo.must(one, "agent", "ca", "renew", "host2");
  narrator.check("host2 has a new certificate", await demo.must(two, ...SHOW) !== before);
}

async function rotate({ demo, narrator, hosts: [one, two] }: Stage): Promise<void> {
  narrator.chapter("A CA rotation");
  await demo.must(one, "agent", "ca", "status");
  await two.exec("cp", IDENTITY, "/run/old.pem");
  await demo.watch(one, "agent", "ca", "rotate", "--wait");
  await oneRootOn(two);
  narrator.check(
    "openssl accepts host2's new certificate",
    (await demo.type(two, ...VERIFY, IDENTITY)).status === 0,
  );
  narrator.check(
    "openssl rejects its old certificate",
    (await demo.type(two, ...VERIFY, "/run/old.pem")).status !== 0,
  );
}

async function remove(stage: Stage): Promise<void> {
  const { demo, narrator, hosts: [one, two, three] } = stage;
  narrator.chapter("A manager is removed");
  narrator.say(
    "The owner of host3 keeps a token, the host's certificate, and the root CA's key from its disk.",
  );
  const join = joinCommandIn(
    await demo.mustMerged(three, "agent", "token", "create", "--role", "manager"),
  );
  await demo.must(three, "cp", IDENTITY, "/run/own.pem");
  const forged = await forgeManager(
    await waitFor("a copy of the disk", () => stateOnDisk({ lab: three })),
  );
  for (const host of [two, three]) Deno.writeTextFileSync(host.path("/run/forged.pem"), forged);
  narrator.say("With that key, the owner signs a certificate that impersonates host1.");
  const isTrusted = async () => (await demo.type(two, ...VERIFY, "/run/forged.pem")).status === 0;
  narrator.check(
    "the stolen key is real: host2's root CA validates the forgery",
    await isTrusted(),
  );
  await demo.must(one, "agent", "node", "rm", "host3");
  await demo.watch(one, "agent", "ca", "status", "--wait");
  await oneRootOn(two);

  narrator.chapter("What the removed manager can still do");
  narrator.check("host2's root CA no longer validates the forgery", !await isTrusted());
  for (const whose of ["own", "forged"]) await knock(stage, whose);
  await demo.must(three, "agent", "leave", "--force");
  narrator.check(
    "its token is revoked",
    /token is revoked/.test((await demo.type(three, ...join)).stderr),
  );
  narrator.say(
    "Nothing. Only a new token from a manager lets the host in again, here as a worker.",
  );
  await demo.must(
    three,
    ...joinCommandIn(await demo.mustMerged(one, "agent", "token", "create")),
  );
}

function joinCommandIn(output: string): string[] {
  return /^agent join .*/m.exec(output)?.[0].split(" ") ?? [];
}

/** Tries each door of host1 with a certificate that host3 has. */
async function knock(
  { demo, narrator, hosts: [one, , three] }: Stage,
  whose: string,
): Promise<void> {
  const doors = {
    "/v1/nodes": [],
    "/v1/self/projection": [],
    "/v1/self/certificate": ["--json", "{}"],
    "/v1/raft": [
      "-H",
      "Connection: Upgrade",
      "-H",
      "Upgrade: agent-raft/1",
      "-H",
      "agent-lane: log",
    ],
  };
  const curl = [
    "curl",
    "-sk",
    "-m",
    "10",
    "-o",
    "/dev/null",
    "-w",
    "%{http_code}",
    "--cert",
    `/run/${whose}.pem`,
  ];
  const statuses = [];
  for (const [path, more] of Object.entries(doors)) {
    statuses.push(
      (await demo.type(three, ...curl, ...more, `https://${one.address}:7443${path}`)).stdout,
    );
  }
  narrator.check(
    `its ${whose} certificate is refused for the API, desired state, renewal and Raft`,
    statuses.every((status) => status === "403"),
  );
}

/** A new key, and a certificate for it in the name of host1, as PEM. */
async function forgeManager(state: ClusterState): Promise<string> {
  const { clusterId, authority: { roots: [root = ""], rootKey } } = state;
  const { privateKey, csr } = createKeyAndCsr();
  const certificate = await issue({
    root: decodeBase64url(root),
    rootKey: decodeBase64url(rootKey),
    publicKey: checkCsr(csr).publicKey,
    clusterId,
    role: "manager",
    id: state.nodeByName("host1")?.id ?? "",
    serial: systemRandom.bytes(16),
    nowMs: Date.now(),
    lifetimeMs: 3_600_000,
  });
  return privateKey + certificateToPem(certificate);
}

/** A host drops the old root at its first report after the rotation. */
async function oneRootOn(host: TestHost): Promise<void> {
  await waitFor(
    `one root on ${host.name}`,
    () => Deno.readTextFileSync(host.path(ROOTS)).match(/BEGIN/g)?.length === 1,
  );
}

Deno.exit(
  await demonstrate(async (stage) => {
    await renew(stage);
    await rotate(stage);
    await remove(stage);
  }, { managers: 3 }),
);
