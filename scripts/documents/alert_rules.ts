/**
 * Prints `prometheus/agent.rules.yml`.
 *
 * @module
 */
import { alerts } from "../../src/health/mod.ts";

/** The alerts as a rule file of Prometheus. */
export function ruleFile(): string {
  const rules = alerts().flatMap(({ name, condition, patience, notice }) => [
    `- alert: ${name}`,
    `  expr: ${condition}`,
    `  for: ${patience}`,
    "  labels:",
    `    severity: ${notice.tone === "bad" ? "critical" : "warning"}`,
    "  annotations:",
    `    summary: ${JSON.stringify(notice.title)}`,
    `    description: ${JSON.stringify(notice.text)}`,
    ...notice.command === undefined ? [] : [`    command: ${JSON.stringify(notice.command)}`],
  ]);
  return [
    "# Made from src/health/alerts.ts: deno run scripts/documents/alert_rules.ts >prometheus/agent.rules.yml",
    "groups:",
    "  - name: agent",
    "    rules:",
    ...rules.map((line) => `      ${line}`),
  ].join("\n");
}

if (import.meta.main) console.log(ruleFile());
