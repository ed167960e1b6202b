/** What the browser runs. */
export interface PageAssets {
  readonly script: string;
  readonly style: string;
}

/** `scripts/packing/page_assets.ts` replaces these placeholders in the bundled program. */
export const PAGE_ASSETS: PageAssets = { script: "@PAGE_SCRIPT@", style: "@PAGE_STYLE@" };
