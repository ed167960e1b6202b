// needs: root vxlan
/** Every door of a real manager × every caller × a new and a resumed TLS session. */
import assert from "node:assert/strict";
import { newId } from "../../src/base/mod.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import {
  ALLOWED_CALLERS,
  LACKS_DEVICES,
  makeSubjects,
  requestFor,
  type Subjects,
} from "../../src/manager/api/testing/access.ts";
import { type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { type Caller, HOSTS, makeCallers, stateOf } from "./callers.ts";

const RAFT = "the Raft stream";
/** The node stream is the route `GET /v1/self/projection`. */
const DOORS = Object.entries({ ...ALLOWED_CALLERS, [RAFT]: "manager" });
const SESSIONS = ["new", "resumed"] as const;

/** What `knock.py` prints of a connection. */
interface Answer {
  readonly isResumed: boolean;
  readonly text: string;
}

Deno.test("each door of a manager opens for the callers in the table, and for no other", (t) =>
  withHosts(HOSTS, async (_lab, hosts) => {
    const [manager] = hosts;
    assert.ok(manager !== undefined);
    const { callers, workerId } = await makeCallers(hosts);
    const make = async (path: string, body: unknown) =>
      (await manager.socket.post<{ id: string }>(path, body)).id;
    const subjects = await makeSubjects(make, workerId);
    await t.step("every route of the manager has a rule", async () => {
      assert.deepEqual(await routesOf(manager), Object.keys(ALLOWED_CALLERS).sort());
    });
    const { revision } = await stateOf(manager);
    let cases = 0;
    for (const [name, caller] of Object.entries(callers)) {
      await t.step(name, async () => {
        const answers = await knock(manager, caller, subjects);
        const faults = DOORS.flatMap(([door, allowed], at) =>
          SESSIONS.flatMap((session, place) => {
            const answer = answers[at]?.[place];
            // A caller that is cut off at the end of its handshake gets no session that it could resume.
            if (answer === null && answers[at]?.[0]?.text === "") return [];
            assert.ok(answer, `${door}: there is a session to resume`);
            assert.equal(
              answer.isResumed,
              session === "resumed",
              `${door}: the session is ${session}`,
            );
            cases++;
            const expected = mayEnter(caller, allowed, session) ? "admitted" : "refused";
            return verdictOf(answer) === expected
              ? []
              : [`${door}, ${session}: not ${expected}: ${answer.text}`];
          })
        );
        assert.deepEqual(faults, []);
        assert.equal((await stateOf(manager)).revision, revision, "nothing has changed");
      });
    }
    // `scripts/test` shows this line.
    console.log(`${cases} cases`);
  }));

/** A key alone counts only in a full handshake: a resumed session does not prove it again. */
function mayEnter({ rights }: Caller, allowed: string, session: typeof SESSIONS[number]): boolean {
  return rights.some((word) =>
    allowed.split(" ").includes(word) && (word !== "recovering" || session === "new")
  );
}

function verdictOf({ text }: Answer): "admitted" | "refused" | "unclear" {
  // A handler has seen the request: see `requestText`. The requests for certificates have no good token or CSR.
  // An unchanged report names one that the leader does not have.
  if (
    /^HTTP\/1\.1 (101|20.) |ahead of the cluster|"(token-unknown|csr-rejected)"|"\/secret"|Send a full report/
      .test(
        text,
      )
  ) return "admitted";
  // No host waits for an approval.
  if (/No host with the fingerprint|no waiting host/.test(text)) return "admitted";
  // The node may be stopped.
  if (/"log-unavailable"/.test(text)) return "admitted";
  if (LACKS_DEVICES.test(text)) return "admitted";
  // The cluster has no release.
  if (/no program with the hash|signature was not created by/.test(text)) return "admitted";
  return text === "" || /^HTTP\/1\.1 40[13] /.test(text) ? "refused" : "unclear";
}

/** The routes that the running program lists. */
async function routesOf(manager: ClusterHost): Promise<string[]> {
  const text = await manager.sh(
    `curl -sSfk --cert ${STATE_DIR}/tls/identity.pem https://127.0.0.1:7443/openapi.json`,
  );
  return Object.entries<object>(JSON.parse(text).paths)
    .flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`)
    ).sort();
}

/** The answers at each door, for each session. */
async function knock(
  manager: ClusterHost,
  caller: Caller,
  subjects: Subjects,
): Promise<(Answer | null)[][]> {
  const requests = DOORS.map(([door, allowed]) =>
    SESSIONS.map((session) =>
      requestText(door, subjects, { isHarmless: mayEnter(caller, allowed, session) })
    )
  );
  const identity = caller.pem === null ? null : "/run/caller.pem";
  Deno.writeTextFileSync(manager.lab.path("/run/caller.pem"), caller.pem ?? "");
  Deno.writeTextFileSync(
    manager.lab.path("/run/order.json"),
    JSON.stringify({ identity, requests }),
  );
  return JSON.parse(
    await manager.lab.exec(
      "/usr/bin/python3",
      `${import.meta.dirname}/knock.py`,
      "/run/order.json",
    ),
  );
}

/**
 * A harmless request is dated far ahead. It passes all checks of access and reaches the state, which then refuses it. So
 * allowed callers remove nothing that later cases need. The requests of all others would be done if they got through.
 */
function requestText(
  door: string,
  subjects: Subjects,
  { isHarmless }: { readonly isHarmless: boolean },
): string {
  const message = (start: string, headers: readonly string[], body = "") =>
    [`${start} HTTP/1.1`, "Host: agent", ...headers, "", body].join("\r\n");
  if (door === RAFT) {
    return message("GET /", [
      "Connection: Upgrade",
      "Upgrade: agent-raft/1",
      `Date: ${new Date().toUTCString()}`,
    ]);
  }
  const { method, path, body } = requestFor(door, subjects);
  const json = body === undefined ? "" : JSON.stringify(body);
  return message(`${method} ${path}`, [
    "Connection: close",
    "Content-Type: application/json",
    `Content-Length: ${json.length}`,
    ...(isHarmless ? [`Agent-Request: ${newId(systemRandom)};from=${10 ** 14}`] : []),
  ], json);
}
