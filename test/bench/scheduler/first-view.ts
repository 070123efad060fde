/** Measures the console's first page load in a real browser. */
import { Browser } from "../../support/chromium.ts";
import type { Page } from "../../support/chromium-page.ts";

const views = 9;

/**
 * Returns the median main-thread CPU time in ms until `text` is rendered, with the cache disabled. On an idle machine
 * this is the load time, except for a few milliseconds in the daemon.
 */
export async function measureFirstView(url: string, text: string): Promise<number> {
  const browser = new Browser({});
  try {
    const page = await browser.open(`${url}/ui/#/apps`);
    await page.sees(text);
    await page.call("Page.enable", {});
    await page.call("Network.setCacheDisabled", { cacheDisabled: true });
    await page.call("Performance.enable", { timeDomain: "threadTicks" });
    await page.call("Page.addScriptToEvaluateOnNewDocument", { source: whenDrawnScript(text) });
    const took: number[] = [];
    for (let view = 0; view < views; view += 1) {
      await page.reload();
      await page.run("whenDrawn");
      took.push(await workMsOf(page));
    }
    return took.sort((a, b) => a - b)[Math.floor(views / 2)] ?? 0;
  } finally {
    await browser.close();
  }
}

/** Main-thread CPU time since the page began to load. */
async function workMsOf(page: Page): Promise<number> {
  const { metrics } = await page.call("Performance.getMetrics", {});
  const all = metrics as readonly { readonly name: string; readonly value: number }[];
  return 1000 * (all.find(({ name }) => name === "TaskDuration")?.value ?? 0);
}

const whenDrawnScript = (text: string): string => `globalThis.whenDrawn = new Promise((resolve) => {
  const looking = new MutationObserver(() => {
    if (!document.body?.textContent.includes(${JSON.stringify(text)})) return;
    looking.disconnect();
    requestAnimationFrame(() => setTimeout(resolve));
  });
  looking.observe(document, { childList: true, subtree: true, characterData: true });
})`;
