// Shared parts of the tests of attachments.
import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import type { NodeFacts } from "../../model/mod.ts";
import { NamedNamespace } from "../machine/testing/namespaces.ts";
import { HostError } from "../mod.ts";
import { type Interceptor, JoinableManager, type TestHost } from "./cluster.ts";

export const sanitized = { sanitizeOps: true, sanitizeResources: true };

export async function setUp(
  facts: Partial<NodeFacts> = {},
): Promise<{ manager: JoinableManager; host: TestHost }> {
  const manager = await JoinableManager.start({ facts });
  // Wait until the projection with the boot key is acknowledged: then the leader sends the next one at once.
  const acknowledged = new Set<unknown>();
  manager.intercept = async (request, _principal, next) => {
    const { received } = request.method === "POST" ? await request.clone().json() : {};
    const answer = await next();
    acknowledged.add(received);
    return answer;
  };
  const host = await manager.join("one", { facts });
  await manager.cluster.network("shop");
  await host.agent.ready;
  await eventually(() => {
    const projection = host.agent.projection();
    return projection !== null && projection.node.bootKey !== null &&
      host.bootKeys.pair !== null && acknowledged.has(projection.digest);
  });
  manager.intercept = (_request, _principal, next) => next();
  return { manager, host };
}

export function refusal(code: string, field?: string): (error: unknown) => boolean {
  return (error) => {
    assert(error instanceof HostError, String(error));
    assert.deepEqual([error.code, error.field], [code, field], error.message);
    return true;
  };
}

/** Holds back requests to a path until the test calls `release`. */
export function hold(
  path: string,
): { readonly intercept: Interceptor; readonly held: () => number; release(): void } {
  const { promise, resolve } = Promise.withResolvers<void>();
  let held = 0;
  return {
    intercept: async (request, _principal, next) => {
      if (new URL(request.url).pathname !== path) return await next();
      held++;
      await promise;
      return await next();
    },
    held: () => held,
    release: resolve,
  };
}

/** As {@linkcode hold}; `told` resolves when the leader has got a report with endpoints to delete. */
export function holdUntilTold(path: string) {
  const held = hold(path);
  const { promise: told, resolve } = Promise.withResolvers<void>();
  const intercept: Interceptor = async (request, principal, next) => {
    if (new URL(request.url).pathname !== "/v1/self/report") {
      return await held.intercept(request, principal, next);
    }
    const { gone } = await request.clone().json();
    const answer = await next();
    if (gone.length > 0) resolve();
    return answer;
  };
  return { ...held, intercept, told };
}

/** Waits until all checks of workloads that are due now are done. */
export async function looked(host: TestHost): Promise<void> {
  using named = new NamedNamespace();
  const control = { netns: named.path, networks: [{ network: "shop" }], lease: true };
  const lease = host.agent.workloads.openLease((await host.attach(control)).id);
  lease.close();
  await lease.ended;
}

/** Loses the answers: the leader does the request, then the connection ends. */
export function lose(path: string): Interceptor {
  return async (request, _principal, next) => {
    const answer = await next();
    if (new URL(request.url).pathname !== path) return answer;
    const body = new ReadableStream<Uint8Array>({ pull: (control) => control.error(new Error()) });
    return new Response(body, { status: answer.status });
  };
}

/** Waits until neither the manager nor the host has anything left of an attachment. */
export async function nothingIsLeft(
  { manager, host }: { manager: JoinableManager; host: TestHost },
) {
  await eventually(() => manager.plane.state.endpoints.size === 0);
  await eventually(() => host.overlay.interfaces.size === 0);
  assert.deepEqual(host.agent.workloads.attachments(), []);
}
