import { execSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

const { directory, managers, serverName } = JSON.parse(execSync("agent login --json"));
const [ca, cert, key] = ["roots", "certificate", "key"]
  .map((name) => readFileSync(`${directory}/${name}.pem`));
let leader = 0;

export async function api(method, route, body) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": randomUUID() };
  const options = { method, headers, ca, cert, key, servername: serverName };
  for (let attempt = 0, at = leader;; attempt++, at = (at + 1) % managers.length) {
    try {
      const response = await new Promise((resolve, reject) => {
        const signal = AbortSignal.timeout(60_000);
        request(`https://${managers[at]}/v1${route}`, { ...options, signal }, resolve)
          .on("error", reject).end(JSON.stringify(body));
      });
      const answer = await text(response);
      if ([421, 429, 503].includes(response.statusCode)) throw new Error(answer);
      leader = at;
      return [response.statusCode, JSON.parse(answer || "null")];
    } catch (error) {
      if (attempt === 60) throw error;
      await setTimeout(1000);
    }
  }
}
