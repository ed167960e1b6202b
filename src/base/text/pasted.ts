/**
 * A token or key as it was printed, from a text in which a person has pasted it. Mail programs wrap and quote it, word
 * processors change its hyphens, and a file may have the whole command. A secret has no such characters itself.
 */
export function pastedSecret(text: string): string {
  const joined = text
    .replaceAll(/[=\\]\r?\n/g, "")
    .replaceAll(/[\u2010-\u2015\u2212]/g, "-")
    .replaceAll(/[\s>\p{Cf}]/gu, "");
  return joined.slice(Math.max(0, joined.search(/AGT[A-Z]{2,3}-/))).replace(
    /["'`\u2018-\u201f.,;]+$/,
    "",
  );
}
