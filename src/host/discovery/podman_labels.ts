import * as z from "zod";
import { decodeUtf8, type Logger, messageOf } from "../../base/mod.ts";
import { LISTING_SYNTAX } from "../../protocol/mod.ts";
import { CONTAINER_PREFIX } from "../docker/mod.ts";
import type { AttachedWorkload } from "./mounts/clients.ts";
import type { LocalContainer } from "./source.ts";

type ContainerLabels = LocalContainer["labels"];

/** How long Podman may take. It answers only when the container has started. */
const INSPECTION_MS = 30_000;

const inspection = z.record(z.string(), z.string()).nullable();

/** Asks Podman for the labels of a container. It rejects if Podman is missing, or the container is another runtime's. */
export async function inspectPodmanLabels(
  containerId: string,
  signal: AbortSignal,
): Promise<ContainerLabels> {
  const { success, stdout } = await new Deno.Command("podman", {
    args: ["container", "inspect", "--format", "{{json .Config.Labels}}", containerId],
    stdin: "null",
    stderr: "null",
    // This program may have been started with an empty PATH.
    env: { PATH: Deno.env.get("PATH") || "/usr/local/bin:/usr/bin:/bin" },
    signal: AbortSignal.any([signal, AbortSignal.timeout(INSPECTION_MS)]),
  }).output();
  if (!success) throw new Error("Podman does not know the container");
  return inspection.parse(JSON.parse(decodeUtf8(stdout))) ?? {};
}

/** The labels of Podman's containers, only so that `agent doctor` can say that they are not shared. Podman is asked once for each. */
export class PodmanLabels {
  readonly #inspect: typeof inspectPodmanLabels;
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  /** By container ID. */
  #known = new Map<string, ContainerLabels>();
  #isAsking = false;

  constructor(inspect: typeof inspectPodmanLabels, logger: Logger) {
    this.#inspect = inspect;
    this.#logger = logger;
  }

  /** The labels that are known so far, by the containers' names. It begins to ask for the others, one at a time. */
  of(attachments: readonly AttachedWorkload[]): ReadonlyMap<string, ContainerLabels> {
    const names = new Map(
      attachments.flatMap(({ name, container, workloadId = "" }) =>
        container !== null && !container.startsWith(CONTAINER_PREFIX) &&
          LISTING_SYNTAX.containerId.test(workloadId)
          ? [[workloadId, name ?? workloadId.slice(0, 12)]]
          : []
      ),
    );
    this.#known = new Map([...this.#known].filter(([id]) => names.has(id)));
    void this.#ask([...names.keys()].filter((id) => !this.#known.has(id)));
    return new Map([...this.#known].map(([id, labels]) => [names.get(id) ?? id, labels]));
  }

  close(): void {
    this.#closing.abort();
  }

  async #ask(ids: readonly string[]): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    for (const id of ids) {
      if (this.#closing.signal.aborted) break;
      const labels = await this.#inspect(id, this.#closing.signal).catch((error: unknown) => {
        this.#logger.debug("Cannot read a container's labels from Podman", {
          reason: messageOf(error),
        });
        return {};
      });
      this.#known.set(id, labels);
    }
    this.#isAsking = false;
  }
}
