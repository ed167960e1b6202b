/**
 * One TCP connection that sends bursts and single full-size segments, and compares what comes back. Bursts alone would hide an MTU
 * mismatch, because bridges and veths do not check the size of a GSO packet.
 */
import assert from "node:assert/strict";
import { waitFor } from "../cluster/wait.ts";
import { MARKER } from "./frames.ts";

const SERVER = `
import socket, threading
def echo(c, _):
    while data := c.recv(65536): c.sendall(data)
server = socket.create_server(("", 7))
while True: threading.Thread(target=echo, args=server.accept()).start()
`;

const CLIENT = `
import socket, sys, time
c, block = socket.create_connection((sys.argv[1], int(sys.argv[2]))), b"${MARKER}" * 256
answers = c.makefile("rb")
for _ in range(7500):
    for message in block, block[:c.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)]:
        c.sendall(message)
        assert answers.read(len(message)) == message
        time.sleep(0.1)
    print(flush=True)
`;

/** Serves port 7 in a workload. */
export async function serveEcho(workload) {
  workload.host.start([
    "ip",
    "netns",
    "exec",
    workload.name,
    "/usr/bin/python3",
    "-S",
    "-c",
    SERVER,
  ], { output: "null" });
  await waitFor("the server", () => workload.sh("ss -Hltn sport = 7 | grep ."));
}

export class Stream {
  #blocks = 0;

  /** Resolves when the first block has come back. */
  static start(from, ip, port = 7) {
    return waitFor(`a stream to ${ip}:${port}`, async () => {
      const stream = new Stream(from.spawn(`/usr/bin/python3 -S -c '${CLIENT}' ${ip} ${port}`));
      await stream.goesOn();
      return stream;
    });
  }

  constructor(process) {
    this.process = process;
    this.ended = process.stdout.pipeTo(
      new WritableStream({ write: ({ length }) => void (this.#blocks += length) }),
    )
      .then(() => new Response(process.stderr).text()).then((said) => this.said = said);
  }

  async goesOn() {
    const before = this.#blocks;
    await waitFor(
      "the stream to go on",
      () => this.#blocks > before + 1 || this.said !== undefined,
    );
    assert.equal(this.said, undefined, "the connection has ended");
  }

  /** Asserts that the connection still works, and ends it. */
  async stop() {
    await this.goesOn();
    await this.process.kill("SIGKILL");
    await this.ended;
  }
}
