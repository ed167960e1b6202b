/**
 * Makes the pictures in `docs/pictures`: run `scripts/pictures`.
 *
 * @module
 */
import { present } from "../../src/base/mod.ts";
import { withHosts } from "../lab/cluster/cluster.ts";
import { DESKTOP, launchBrowser, PHONE, shows, Tab } from "./browser.ts";
import { startDashboard } from "./dashboard.ts";
import { readRecording, replay } from "./recording.ts";

await withHosts(1, async (_lab, hosts) => {
  const host = present(hosts[0], "a host");
  let recording = readRecording("well");
  await using _agent = replay(host, () => recording);
  using dashboard = await startDashboard(host);
  await using browser = await launchBrowser();
  const { page, headline } = await Tab.open(browser, dashboard.link);
  await shows(headline, /All is well/);
  await page.screenshot({ path: "docs/pictures/well.png", fullPage: true });

  recording = readRecording("ill");
  await shows(headline, /need attention/);
  await page.setViewportSize({ ...PHONE, height: 1000 });
  await page.screenshot({ path: "docs/pictures/phone.png" });
  await page.setViewportSize({ ...DESKTOP, height: 1280 });
  await page.emulateMedia({ colorScheme: "dark" });
  await page.screenshot({ path: "docs/pictures/ill.png" });
});
