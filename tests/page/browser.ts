// uses: browser
/**
 * Debian's Chromium, without a screen. Code that runs in it is text, because the tests have no types of the DOM.
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import axe from "axe-core";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { waitFor } from "../lab/cluster/wait.ts";

export const DESKTOP = { width: 1120, height: 800 };
export const PHONE = { width: 360, height: 740 };
/** A web site whose name leads to 127.0.0.1, as after DNS rebinding. */
export const REBOUND = "evil.example";

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: [`--host-resolver-rules=MAP ${REBOUND} 127.0.0.1`, "--disable-lcd-text", "--disable-gpu"],
    env: {
      ...Deno.env.toObject(),
      FONTCONFIG_FILE: fileURLToPath(new URL("fonts.conf", import.meta.url)),
    },
  });
}

/** A tab that shares nothing with other tabs. */
export class Tab {
  readonly page: Page;
  readonly #errors: string[] = [];

  private constructor(page: Page) {
    this.page = page;
    page.on("console", (line) => line.type() === "error" && this.#errors.push(line.text()));
    page.on("pageerror", (error) => this.#errors.push(error.message));
  }

  static async open(browser: Browser, link: URL | string): Promise<Tab> {
    const tab = new Tab(await browser.newPage({ viewport: DESKTOP }));
    await tab.page.goto(`${link}`);
    return tab;
  }

  get headline(): Locator {
    return this.page.getByRole("heading", { level: 1 });
  }

  get search(): Locator {
    return this.page.getByRole("searchbox", { name: "Find" });
  }

  /** The element that a screen reader knows by this role and name. */
  find(role: Parameters<Page["getByRole"]>[0], name?: string): Locator {
    return this.page.getByRole(role, name === undefined ? {} : { name, exact: true });
  }

  /** In light and dark, wide and narrow: axe finds nothing, and nothing scrolls sideways. The console has no error. */
  async assertFlawless(): Promise<void> {
    const { page } = this;
    await page.evaluate(axe.source);
    for (const size of [PHONE, DESKTOP]) {
      for (const colorScheme of ["dark", "light"] as const) {
        await page.setViewportSize(size);
        await page.emulateMedia({ colorScheme });
        const found = await page.evaluate(`axe.run().then(({ violations }) => ({
          violations: violations.map(({ id, nodes }) => id + ": " + nodes[0].html),
          width: document.documentElement.scrollWidth,
        }))`);
        assert.deepEqual({ colorScheme, found }, {
          colorScheme,
          found: { violations: [], width: size.width },
        });
      }
    }
    assert.deepEqual(this.#errors, []);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.page.close();
  }
}

/** Waits until the visible text of an element matches. Any white space counts as one space. */
export async function shows(element: Locator, pattern: RegExp): Promise<void> {
  await waitFor(`${element} to show ${pattern}`, async () => {
    assert.match((await element.innerText()).replace(/\s+/g, " ").trim(), pattern);
    return true;
  });
}
