/** A container on a network of its runtime. */
export interface RuntimeContainer {
  /** What the runtime calls the network. */
  readonly network: string;
  /** Its IPv4 address there; empty when it has none. */
  readonly ip: string;
  /** In lower case: the container's name, then its aliases there. */
  readonly names: readonly string[];
  /** Its ID in the runtime. */
  readonly workloadId?: string;
}

/** What the name server of a runtime knows for one container. */
export interface RuntimeNames {
  /** The runtime's own domain, if it puts one into the container's search list. */
  readonly domain?: string;
  /** Whether it answers only names of its own, as on a bridge without a way out. */
  readonly isClosed?: boolean;
  /** The containers that share a network with it, itself too, as they were last seen. */
  neighbours(): readonly RuntimeContainer[];
  /** The name servers that its user has chosen in place of the host's. */
  chosenServers?(): readonly string[];
  /** Whether the container runs in a sandbox that cannot reach the runtime's resolver, and asks a network's name server instead. */
  isSandbox?(): boolean;
  /** Looks at them again, if they can be outdated. It never rejects, and takes a few seconds at most. */
  refresh?(): Promise<void>;
}

/** Whether the runtime answers this name itself, without asking outside. */
export function runtimeHas(runtime: RuntimeNames, name: string): boolean {
  return runtimeHolders(runtime, name).length > 0;
}

/** The containers that the runtime answers this name with. */
export function runtimeHolders(runtime: RuntimeNames, name: string): readonly RuntimeContainer[] {
  return runtime.neighbours().filter(({ network, names }) =>
    names.some((one) => name === one || name === `${one}.${network.toLowerCase()}`)
  );
}
