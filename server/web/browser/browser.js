// Chromium for the browser tests, and the checks that apply to every page.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import axeCore from "axe-core";
import { chromium } from "playwright-core";
import { patience } from "./cluster.js";

export function launch() {
  const args = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"];
  return chromium.launch({ executablePath: process.env.CHROMIUM, args });
}

// open opens a URL in a new profile, which is closed when the test t ends. The test fails on any script error, dialog,
// violation of the content security policy, or request to another origin. options are those of Playwright's newContext.
export async function open(t, browser, url, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
  context.setDefaultTimeout(patience);
  const problems = [];
  context.on("weberror", (error) => problems.push(error.error().stack));
  context.on("dialog", (dialog) => problems.push(`dialog: ${dialog.message()}`) && dialog.dismiss());
  context.on("console", (message) => /Content Security Policy/i.test(message.text()) && problems.push(message.text()));
  context.on("request", (request) => new URL(request.url()).origin === new URL(url).origin || problems.push(`request to ${request.url()}`));
  await context.addInitScript(() => {
    window.updateCount = 0;
    document.addEventListener("hone:update", () => window.updateCount++);
  });
  t.after(async () => {
    // Closing a profile has no timeout, and can hang. Closing the browser then ends the profile.
    await Promise.race([context.close(), sleep(patience, undefined, { ref: false })]);
    assert.deepEqual(problems, []);
  });
  const page = await context.newPage();
  await page.goto(url);
  return page;
}

// updates waits until the page has been updated n more times.
export async function updates(page, n) {
  const target = (await page.evaluate(() => window.updateCount)) + n;
  await page.evaluate(
    ([target, limit]) =>
      new Promise((resolve, reject) => {
        const check = () => window.updateCount >= target && resolve();
        document.addEventListener("hone:update", check);
        setTimeout(() => reject(new Error(`only ${window.updateCount} of ${target} updates`)), limit);
        check();
      }),
    [target, patience + 10_000 * n],
  );
}

// audit checks a page with axe in both themes and at both ends of the supported widths, where it must not scroll sideways.
export async function audit(page) {
  await page.evaluate(axeCore.source);
  const size = page.viewportSize();
  for (const [colorScheme, width] of [
    ["dark", 400],
    ["light", 1600],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    const where = `${page.url()}, ${colorScheme}, ${width} px`;
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ["violations"] }));
    const found = violations.flatMap((v) => v.nodes.map((node) => `${v.id}: ${node.target}: ${node.failureSummary}`));
    assert.deepEqual(found, [], where);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${where}: scrolls sideways`);
  }
  await page.setViewportSize(size);
}

// cutOff returns the badges and figures that a phone does not show whole: they overflow their cell, or are clipped.
export async function cutOff(page) {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 844 });
  const found = await page.evaluate(() => {
    const isCutOff = (element) => {
      const range = document.createRange();
      range.selectNodeContents(element);
      const { left, right } = (element.matches(".badge") ? element : range).getBoundingClientRect();
      for (let box = element; box; box = box.parentElement) {
        const overflow = getComputedStyle(box).overflowX;
        const edge = box.getBoundingClientRect();
        const confines = overflow !== "visible" || box.matches("td, th, .stats > div");
        if (confines && (right > edge.right + 1 || left < edge.left - 1)) return true;
      }
      return false;
    };
    const candidates = document.querySelectorAll(".badge, .figure, .stats dd, td.n:not(:has(button, .note))");
    return [...candidates].filter((e) => e.checkVisibility() && e.textContent.trim() && isCutOff(e)).map((e) => e.textContent);
  });
  await page.setViewportSize(size);
  return found;
}
