import { type Clock, type Id, RepeatingTask } from "../../../base/mod.ts";
import { JsonFile } from "../../files/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import type { DockerNetwork, ListedContainer } from "../engine/objects.ts";
import { type RecordContent, type RecordedContainer, savedRecord } from "./entries.ts";
import { LEGACY_FILES, readLegacyFiles } from "./legacy_files.ts";
import { type DockerObservation, observe, observeListed } from "./observe.ts";

/** Name of the file in the state directory. */
const RECORD_FILE = "docker-record";
/** All files that the record has ever used. */
export const RECORD_FILES: readonly string[] = [RECORD_FILE, ...LEGACY_FILES];

/** How long a change waits for its write, if Docker would show it again after a crash. */
const SAVE_MS = 1_000;

const EMPTY = { containers: {}, dockerNetworks: {}, clusterNetworks: {}, isRejoining: false };

/** What is wanted, in memory and on disk. Without its file, the agent only repairs and reports less. */
export class ContainerRecord {
  #content: RecordContent;
  readonly #file: JsonFile<object>;
  readonly #saving: RepeatingTask;
  readonly #imported: string | undefined;
  /** The text of the last successful write. */
  #saved = "";

  constructor(files: NodeFiles, clock: Clock) {
    this.#file = new JsonFile(files, RECORD_FILE);
    this.#saving = new RepeatingTask(clock, () => this.#trySave());
    const saved = this.#file.tryRead((content) => savedRecord.parse(content));
    const { containers, dockerNetworks, clusterNetworks, isRejoining } = saved ?? EMPTY;
    const own = new Map<string, RecordedContainer>(Object.entries(containers));
    const legacy = readLegacyFiles(files);
    const isNew = legacy !== null && legacy.digest !== saved?.imported;
    const names = new Set(own.values().map(({ name }) => name));
    const added = [...isNew ? legacy.containers : []].filter(([key]) => !names.has(key));
    this.#imported = legacy?.digest;
    this.#content = {
      // 0.9.0 has written its files after this record, during a fallback.
      containers: new Map([...own, ...added]),
      dockerNetworks: new Map(Object.entries(dockerNetworks)),
      clusterNetworks: new Map(Object.entries(clusterNetworks)),
      isRejoining: isRejoining || (isNew && legacy.isRejoining),
    };
    if (saved !== null && !isNew) this.#saved = JSON.stringify(this.#encode());
    const isInUse = legacy?.containers.keys().some((key) => own.has(key) || names.has(key));
    for (const name of isInUse === false && !isNew ? LEGACY_FILES : []) {
      new JsonFile(files, name).tryWrite(null);
    }
  }

  get content(): RecordContent {
    return this.#content;
  }

  /** The address that a running container had on a network to which the agent is reconnecting it. */
  formerAddress(name: string, networkId: Id): string | undefined {
    return this.#content.containers.values().find((one) => one.name === name)?.networks
      .find((one) => one.networkId === networkId)?.reconnection?.ip;
  }

  observe(seen: DockerObservation): void {
    this.#content = observe(this.#content, seen);
    if (JSON.stringify(this.#encode()) !== this.#saved) this.#saving.later(SAVE_MS);
  }

  /** Notes the networks of a container that is about to start. The agent may die during that start. */
  expect(listed: ListedContainer, networks: readonly DockerNetwork[]): void {
    const entry = observeListed(this.#content.containers.get(listed.Id), listed, networks);
    if (entry === null) return;
    const containers = new Map(this.#content.containers).set(listed.Id, entry);
    this.#content = { ...this.#content, containers };
    // Docker's settings keep the name of the first network.
    if (entry.networks.length > 1) this.#trySave();
  }

  /** Notes an intent for a container. It is durable on return. @throws if it cannot be written */
  update(containerId: string, change: (entry: RecordedContainer) => RecordedContainer): void {
    const entry = this.#content.containers.get(containerId);
    if (entry === undefined) return;
    this.#commit({ containers: new Map(this.#content.containers).set(containerId, change(entry)) });
  }

  /** Notes that a network of Compose or of a person must return after its deletion. @throws if it cannot be written */
  keepNetwork(dockerId: string): void {
    const { dockerNetworks } = this.#content;
    const entry = dockerNetworks.get(dockerId);
    if (entry === undefined) return;
    const kept = { ...entry, isWanted: true };
    this.#commit({ dockerNetworks: new Map(dockerNetworks).set(dockerId, kept) });
  }

  /** Notes that the host's removal has cost all running containers their endpoints. @throws if it cannot be written */
  markRejoined(): void {
    this.#commit({ isRejoining: true });
  }

  /** Writes what is left, and nothing after that. */
  close(): void {
    this.#trySave();
    this.#saving.close();
  }

  #commit(change: Partial<RecordContent>): void {
    this.#content = { ...this.#content, ...change };
    this.#save();
  }

  #trySave(): void {
    try {
      this.#save();
    } catch {
      // A full disk has a fault of its own, and the next observation tries again.
    }
  }

  #save(): void {
    const content = this.#encode();
    const text = JSON.stringify(content);
    if (text === this.#saved || this.#saving.isClosed) return;
    this.#file.write(content);
    this.#saved = text;
  }

  #encode(): object {
    const { containers, dockerNetworks, clusterNetworks, isRejoining } = this.#content;
    return {
      v: 1,
      containers: Object.fromEntries(containers),
      dockerNetworks: Object.fromEntries(dockerNetworks),
      clusterNetworks: Object.fromEntries(clusterNetworks),
      isRejoining,
      imported: this.#imported,
    };
  }
}
