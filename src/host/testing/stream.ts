// Streams that a test writes itself, and a node that reads them.
import { encodeFrame, encodeUtf8, type JsonObject } from "../../base/mod.ts";
import { HandClock, realClock } from "../../base/testing/clock.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { Dialer } from "../../lib/tls/mod.ts";
import { keepingLogger } from "../../manager/cluster/testing/plane.ts";
import type { Projection } from "../../model/mod.ts";
import { StreamFrame } from "../../protocol/mod.ts";
import { ManagerKeys } from "../../protocol/trust/manager_keys.ts";
import { LeaderLink } from "../leader/leader_link.ts";
import { type MembershipAnswer, ProjectionStream } from "../leader/projection_stream.ts";
import { type Interceptor, JoinableManager, type TestHost } from "./cluster.ts";

export const sanitized = { sanitizeOps: true, sanitizeResources: true };
export const PATH = "/v1/self/projection";

/** Streams that the test writes itself. */
export class Script {
  readonly #controllers: ReadableStreamDefaultController<Uint8Array>[] = [];

  readonly intercept: Interceptor = (request, _principal, next) => {
    if (new URL(request.url).pathname !== PATH) return next();
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => void this.#controllers.push(controller),
    });
    return Promise.resolve(new Response(body));
  };

  get streams(): number {
    return this.#controllers.length;
  }

  send(stream: number, bytes: Uint8Array): void {
    try {
      this.#controllers[stream]?.enqueue(bytes);
    } catch {
      // The node has closed it.
    }
  }

  end(stream: number): void {
    this.#controllers[stream]?.close();
  }

  projection(
    stream: number,
    revision: number,
    header: JsonObject = {},
    incarnation = "first",
    generation = 0,
  ): void {
    const digest = `digest-${revision}`;
    const node = { id: "node", index: 1, vtepAddress: "127.0.0.1", bootKey: null };
    const value = {
      v: 2,
      incarnation,
      generation,
      node,
      networks: [],
      published: [],
      retained: [],
    };
    this.send(
      stream,
      encodeFrame({
        kind: StreamFrame.projection,
        header: { stateTimeMs: 1, revision, digest, part: 0, parts: 1, managers: [], ...header },
        body: encodeUtf8(JSON.stringify({ [digest]: [value] })),
      }),
    );
  }
}

/** A projection stream without the rest of the agent, with a host's identity. */
export function listen(
  host: TestHost,
  clock = new HandClock(),
  membership: MembershipAnswer = "member",
  check: (projection: Projection) => void = () => {},
) {
  const { identity, trust } = host.identity.readTls();
  const dialer = new Dialer({ identity, trust, clock: realClock });
  const { managers } = host.record;
  const logger = keepingLogger(host.lines);
  const ports = { clock: realClock, random: systemRandom, logger };
  const keys = new ManagerKeys(() => managers, realClock);
  const link = new LeaderLink({ dialer, managers, keys, ...ports });
  const heard = { applied: [] as string[], received: 0, up: 0, down: 0, removed: 0, asked: 0 };
  const stream = new ProjectionStream({
    link,
    ...ports,
    clock,
    onProjection: ({ digest }) => heard.applied.push(digest),
    onReceived: () => void heard.received++,
    onAccepted: () => {},
    check: (projection) => check(projection),
    onManagers: () => {},
    onStateTime: () => {},
    onOrder: {},
    onConnected: (state) => void heard[state]++,
    askMembership: () => {
      heard.asked++;
      return Promise.resolve(membership);
    },
    onRemoved: () => void heard.removed++,
  });
  return {
    stream,
    link,
    heard,
    clock,
    [Symbol.dispose]() {
      stream.close();
      link.close();
      dialer.closeAll();
    },
  };
}

/** A manager whose streams are scripted, and one host whose agent is stopped. */
export async function setUp() {
  const manager = await JoinableManager.start();
  const host = await manager.join("one");
  await host.agent.ready;
  await host.stop();
  const script = new Script();
  manager.intercept = script.intercept;
  return { manager, host, script };
}
