/**
 * Runs inside a compiled program: loads each of its modules, and uses each part of the runtime that the agent needs.
 *
 * @module
 */
import "reflect-metadata";
import { X509CertificateGenerator } from "@peculiar/x509";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { KeyObject } from "node:crypto";
import { once } from "node:events";
import { writeSync } from "node:fs";
import { createServer, get } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import * as tls from "node:tls";
import { ownCommand } from "../../src/host/service/mod.ts";
import { lockFile, raiseOpenFileLimit, writeFileDurably } from "../../src/lib/sys/mod.ts";

const PARTS: Readonly<Record<string, (directory: string) => void | Promise<void>>> = {
  "the C library": (directory) => {
    raiseOpenFileLimit();
    assert.equal(lockFile(`${directory}/lock`).kind, "locked");
    writeFileDurably(`${directory}/file`, new Uint8Array([7]), 0o600);
    assert.deepEqual([...Deno.readFileSync(`${directory}/file`)], [7]);
  },
  "SQLite": (directory) => {
    const database = new DatabaseSync(`${directory}/trial.db`);
    database.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (n); INSERT INTO t VALUES (7)");
    assert.equal(database.prepare("SELECT n FROM t").get()?.n, 7);
    database.close();
  },
  "HTTP on a unix socket": async (directory) => {
    const socketPath = `${directory}/http.sock`;
    const server = createServer((_, response) => response.end("answer")).listen(socketPath);
    await once(server, "listening");
    const [response] = await once(get({ socketPath, agent: false }), "response");
    assert.equal(await text(response), "answer");
    server.close();
  },
  "certificates and TLS": async () => {
    const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
    const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
    const certificate = await X509CertificateGenerator.createSelfSigned({
      name: "CN=trial",
      keys,
      signingAlgorithm: algorithm,
    });
    const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
    const server = tls.createServer(
      { key, cert: certificate.toString() },
      (socket) => socket.end("answer"),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    assert(address !== null && typeof address === "object");
    const socket = tls.connect({
      host: "127.0.0.1",
      port: address.port,
      rejectUnauthorized: false,
    });
    await once(socket, "secureConnect");
    assert.deepEqual([...socket.getPeerCertificate().raw], [
      ...new Uint8Array(certificate.rawData),
    ]);
    assert.equal(await text(socket), "answer");
    server.close();
  },
  "the symbolic link by which the build has started it": () => {
    if (Deno.build.standalone) assert(Deno.lstatSync(ownCommand()[0]).isSymlink);
  },
  "starting itself with a further descriptor": async () => {
    const [program, ...args] = ownCommand();
    const child = spawn(program, [...args, "try-parts"], {
      stdio: ["ignore", "ignore", "inherit", "pipe"],
    });
    assert(child.stdio[3] instanceof Readable);
    assert.equal(await text(child.stdio[3]), "ready");
  },
};

/**
 * Prints the first part that fails, and ends with status 1 then.
 *
 * @param args an empty directory; none for the child of the last part
 * @param modules functions that load the program's modules, by their names
 */
export async function tryParts(
  [directory]: readonly string[],
  modules: Readonly<Record<string, () => Promise<unknown>>>,
): Promise<void> {
  if (directory === undefined) return void writeSync(3, "ready");
  for (const [name, part] of [...Object.entries(modules), ...Object.entries(PARTS)]) {
    try {
      await part(directory);
    } catch (error) {
      console.error(`${name}: ${error}`);
      Deno.exit(1);
    }
  }
  console.log("All parts work");
}
