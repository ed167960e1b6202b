/** A value, and the labels of its series. */
export type Sample = readonly [value: number | boolean, labels?: Readonly<Record<string, string>>];

/**
 * A metric family as text; empty without samples. It is a counter if its name ends with `_total`, and a gauge
 * otherwise. See https://prometheus.io/docs/instrumenting/exposition_formats/.
 *
 * @param name without the prefix `agent_`
 * @param help one line without a backslash
 */
export function family(name: string, help: string, ...samples: readonly Sample[]): string {
  if (samples.length === 0) return "";
  const full = `agent_${name}`;
  const type = name.endsWith("_total") ? "counter" : "gauge";
  const lines = samples.map(([value, labels]) => `${full}${formatLabels(labels)} ${+value}\n`);
  return `# HELP ${full} ${help}\n# TYPE ${full} ${type}\n${lines.join("")}`;
}

function formatLabels(labels: Sample[1]): string {
  if (labels === undefined) return "";
  const escaped = (text: string) => text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n");
  return `{${Object.entries(labels).map(([key, text]) => `${key}="${escaped(text)}"`).join(",")}}`;
}
