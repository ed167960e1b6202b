/** Finds out whether another user can change what a path leads to. */

/** Maximum depth of symbolic links, as in the kernel. */
const MAX_LINK_DEPTH = 40;
const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** Who may control a path. */
export interface PathTrust {
  /** The directory at which the search begins. It is not checked. */
  readonly root: string;
  readonly isTrusted: (uid: number) => boolean;
  /** Accept a parent such as /tmp, as long as it has the next entry. Other users could create that entry, but not replace it. */
  readonly allowsSticky?: boolean;
}

/** The first entry on the way to an absolute path that an untrusted user could change, or null. */
export function weakPartOf(path: string, trust: PathTrust): string | null {
  const search = (names: readonly string[], depth: number): string | null => {
    let at = trust.root;
    for (let index = 0; index < names.length; index++) {
      at += `/${names[index]}`;
      const entry = entryAt(at);
      if (entry === null) return null;
      if (!trust.isTrusted(entry.uid ?? -1) || depth > MAX_LINK_DEPTH) return at;
      const [target, rest] = [targetOf(at), names.slice(index + 1)];
      if (target !== null) return search([...namesOf(target), ...rest], depth + 1);
      const mode = entry.mode ?? 0o777;
      const isSafelyShared = trust.allowsSticky && (mode & STICKY) !== 0 && rest.length > 0 &&
        entryAt(`${at}/${rest[0]}`) !== null;
      if ((mode & WRITABLE_BY_OTHERS) !== 0 && !isSafelyShared) return at;
    }
    return null;
  };
  const namesOf = (whole: string): string[] =>
    whole.slice(trust.root.length).split("/").filter(Boolean);
  return search(namesOf(path), 0);
}

/** The entry through which another user could replace what this process keeps at an absolute path, or null. */
export function replaceableThrough(path: string): string | null {
  // In a user namespace, the machine's root has a different id. It owns the root directory.
  const trusted = [0, Deno.uid(), Deno.statSync("/").uid];
  const isTrusted = (uid: number): boolean => trusted.includes(uid);
  return weakPartOf(path, { root: "", isTrusted, allowsSticky: true });
}

/** The warning for a path from which root runs programs, and for the result of {@linkcode replaceableThrough}. */
export function replacementWarning(path: string, weak: string): string {
  const how = weak === path ? "" : ` by replacing ${path}`;
  return `Users other than root can change ${weak}, and so run their own code as root${how}. ` +
    "Make root its owner, and let no one else write to it";
}

/** The entry itself, even if it is a link; null if it is missing or out of reach. */
export function entryAt(path: string): Deno.FileInfo | null {
  try {
    return Deno.lstatSync(path);
  } catch (error) {
    const { NotFound, NotADirectory, PermissionDenied } = Deno.errors;
    if ([NotFound, NotADirectory, PermissionDenied].some((kind) => error instanceof kind)) {
      return null;
    }
    throw error;
  }
}

/** The absolute target of a symbolic link; null for anything else. */
export function targetOf(link: string): string | null {
  if (!entryAt(link)?.isSymlink) return null;
  const target = Deno.readLinkSync(link);
  return target.startsWith("/") ? target : `${parentOf(link)}/${target}`;
}

/** The path without its last name. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}
