/** Orders versions, the older one first. Numbers count by their value, and `0.7.0-rc1` comes before `0.7.0`. */
export function compareVersions(one: string, other: string): number {
  const [left, right] = [sortKeyOf(one), sortKeyOf(other)];
  return left === right ? 0 : left < right ? -1 : 1;
}

function sortKeyOf(version: string): string {
  // "~" sorts after the "-" of every pre-release. Among those, a prefix comes first: `beta`, then `beta.2`.
  return (version.includes("-") ? version : `${version}~`).replaceAll(
    /\d+/g,
    (digits) => digits.padStart(12, "0"),
  );
}
