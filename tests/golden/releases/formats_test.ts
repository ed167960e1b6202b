// Changes the files that a1c3dc2 has written, and reads what the agent says of them.
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { encodeUtf8, messageOf, sha256 } from "../../../src/base/mod.ts";
import { keepingLogger, type LogLine } from "../../../src/base/testing/logger.ts";
import { readLogin } from "../../../src/clients/login/files.ts";
import {
  DockerSetting,
  type DockerSettingOptions,
} from "../../../src/host/docker/docker_setting.ts";
import { LastingSubnets } from "../../../src/host/dataplane/mod.ts";
import { RunDirectory, StateFiles } from "../../../src/host/files/mod.ts";
import { readCheckedRecord } from "../../../src/host/mod.ts";
import { LastingNames } from "../../../src/host/names/mod.ts";
import { AttachmentStore } from "../../../src/host/workloads/attachment_store.ts";
import { LockableFiles, newUnlockKey } from "../../../src/lib/autolock/mod.ts";
import { openWith } from "../../../src/lib/autolock/unlock_key.ts";
import { parseToken } from "../../../src/lib/ca/mod.ts";
import { systemRandom as random } from "../../../src/lib/sys/mod.ts";
import { openBackup, parseRecoveryKey } from "../../../src/manager/cluster/mod.ts";
import { withDatabase } from "../../../src/manager/store/mod.ts";
import { type Recording, stateIn, unpack } from "./recordings.ts";

/** Gives a file a version, or with null something that is none, and opens it. */
type Open = (recording: Recording, version: number | null) => unknown;

function editJson(path: string, v: number | null): void {
  const text = JSON.stringify({ ...JSON.parse(Deno.readTextFileSync(path)), v });
  Deno.writeTextFileSync(path, v === null ? text.slice(0, -9) : text);
}

function editDatabase(path: string, sql: string): void {
  using database = new DatabaseSync(path);
  database.exec(sql);
}

function readAttachments(directory: string, sql: string): void {
  editDatabase(`${directory}/worker/attachments.db`, sql);
  const store = new AttachmentStore(`${directory}/worker/attachments.db`);
  try {
    store.readAll();
  } finally {
    store.close();
  }
}

const FILES: Readonly<Record<string, Open>> = {
  "node.json": ({ directory }, version) => {
    const stateDir = `${directory}/worker`;
    editJson(`${stateDir}/node.json`, version);
    readCheckedRecord({ stateDir, runDir: "/none" }, new StateFiles(stateDir));
  },
  "attachments.db": ({ directory }, version) =>
    readAttachments(
      directory,
      `UPDATE attachment SET record = json_set(record, '$.v', ${version})`,
    ),
  "autolock.json": ({ directory }, version) => {
    const path = `${directory}/manager/autolock.json`;
    Deno.writeTextFileSync(path, JSON.stringify({ lockKey: null, revision: 1, sealed: "" }));
    editJson(path, version);
    new LockableFiles(new StateFiles(`${directory}/manager`), random);
  },
  "login.json": ({ directory }, version) => {
    editJson(`${directory}/login/login.json`, version);
    readLogin(`${directory}/login`);
  },
  "log.db": ({ directory }, version) => {
    const sql = version === null ? "DELETE FROM format" : `UPDATE format SET version = ${version}`;
    editDatabase(`${directory}/manager/store/log.db`, sql);
    return stateIn(`${directory}/manager/store`);
  },
  "floor": ({ directory }, version) => {
    const record = Deno.readFileSync(`${directory}/manager/store/floor`).slice(0, 64);
    record[47] = version ?? 99;
    if (version !== null) record.set(sha256(record.subarray(0, 48)).subarray(0, 16), 48);
    Deno.writeFileSync(`${directory}/manager/store/floor`, record);
    return stateIn(`${directory}/manager/store`);
  },
  "a backup": ({ directory, key }, version) => {
    const bytes = Deno.readFileSync(`${directory}/backup`);
    bytes.set(
      encodeUtf8(`"v":${version ?? "x"}`),
      String.fromCharCode(...bytes.subarray(0, 400)).indexOf('"v":1'),
    );
    return openBackup(bytes, parseRecoveryKey(key), random);
  },
};

/** Only a later version of these can be told from damage. */
const NEWER: Readonly<Record<string, (recording: Recording) => unknown>> = {
  "the tables of attachments.db": ({ directory }) =>
    readAttachments(
      directory,
      "PRAGMA user_version = 2; ALTER TABLE attachment DROP COLUMN record",
    ),
  "a store with a different data.key": ({ directory }) => {
    editDatabase(`${directory}/manager/store/log.db`, "UPDATE format SET version = 5");
    Deno.writeTextFileSync(`${directory}/manager/store/data.key`, "{}");
    return stateIn(`${directory}/manager/store`);
  },
  "a list of managers in the log": ({ directory }) => {
    withDatabase({ directory: `${directory}/manager/store`, random }, (database) => {
      const state = database.readHardState();
      const last = { ...state.last, index: state.last.index + 1 };
      database.insertEntry({ ...last, kind: "membership", data: encodeUtf8('{"v":2}') });
      database.writeHardState({ ...state, last });
    });
    return stateIn(`${directory}/manager/store`);
  },
  "the file docker": ({ directory }) => {
    const files = new StateFiles(`${directory}/worker`);
    files.write("docker", encodeUtf8("format 2\nshop\n"));
    const setting = new DockerSetting({ files, bridge: {}, overlay: { useDocker() {} } } as unknown as DockerSettingOptions);
    throw new Error(setting.status()?.problems.join());
  },
  "names.json": ({ directory }) => {
    editJson(`${directory}/run/names.json`, 2);
    const lines: LogLine[] = [];
    // Without a name server, a file that is taken gives a different error.
    const ports = { files: new RunDirectory(`${directory}/run`), logger: keepingLogger(lines) };
    new LastingNames(ports as unknown as ConstructorParameters<typeof LastingNames>[0]);
    throw new Error(String(lines[0]?.fields.reason));
  },
  "subnets.json": ({ directory }) => {
    const files = new StateFiles(`${directory}/worker`);
    files.write("subnets.json", encodeUtf8('{"v":2,"prefixes":[],"memberAddresses":[]}'));
    const lines: LogLine[] = [];
    const ports = { files, logger: keepingLogger(lines) };
    new LastingSubnets(ports as unknown as ConstructorParameters<typeof LastingSubnets>[0]).resume([]);
    throw new Error(String(lines[0]?.fields.reason));
  },
  "a join token": ({ token }) => parseToken(token.replace("-1-", "-2-")),
  "a recovery key": ({ key }) => parseRecoveryKey(key.replace("-1-", "-2-")),
  "an unlock key": () => {
    const { text, lockKey } = newUnlockKey(random);
    openWith(text.replace("-1-", "-2-"), lockKey, new Uint8Array());
  },
};

async function refusalOf(open: (recording: Recording) => unknown): Promise<string> {
  using recording = unpack("a1c3dc2");
  try {
    await open(recording);
  } catch (error) {
    return messageOf(error);
  }
  assert.fail("it is refused");
}

const DESTROYS = /damaged|leave|logout|truncate|remove|\brm\b/i;

for (const [name, open] of Object.entries(FILES)) {
  Deno.test(`${name}: newer, older and damaged are three messages`, async () => {
    const newer = await refusalOf((recording) => open(recording, 9));
    const older = await refusalOf((recording) => open(recording, 0));
    const damaged = await refusalOf((recording) => open(recording, null));
    assert.match(
      newer,
      /is from a newer version of agent: it has format 9.*Run the newer program$/,
    );
    assert.match(older, /is from an older version of agent.*Run the program that wrote it$/);
    assert.doesNotMatch(newer + older, DESTROYS);
    assert.doesNotMatch(damaged, /newer|older/);
    assert.match(damaged, /(keep|save) a copy|move the directory aside|use a different one/i);
  });
}

for (const [name, open] of Object.entries(NEWER)) {
  Deno.test(`${name}: a later version is called newer`, async () => {
    const message = await refusalOf(open);
    assert.match(message, /is from a newer version of agent.*Run the newer program$/);
    assert.doesNotMatch(message, DESTROYS);
  });
}
