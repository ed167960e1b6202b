/** A network namespace with a name, for a workload. */
export interface NamedWorkload {
  /** `/run/netns/web`. */
  readonly path: string;
  /** Whether the host runs nscd, which glibc asks before it reads any of the namespace's files. */
  readonly hasNscd?: boolean;
  /** Whether it exists now. A reboot ends it. */
  exists(): boolean;
  /** Makes it, without interfaces. @throws when it exists */
  create(): void;
  /** Writes the `resolv.conf` for its programs. */
  setResolvConf(text: string): void;
  /** Removes its name and its files in `/etc/netns`, if they exist. */
  remove(): void;
}
