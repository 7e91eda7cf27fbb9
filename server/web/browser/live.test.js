// Live updates: connections, what they must not disturb, and the loss of the leader.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { launch, open, updates } from "./browser.js";
import { Cluster, until } from "./cluster.js";

let browser;
before(async () => (browser = await launch()));
after(() => browser?.close());

async function start(t, options) {
  const cluster = await Cluster.start(options);
  t.after(() => cluster.stop());
  return cluster;
}

const top = (locator) => locator.evaluate((element) => Math.round(element.getBoundingClientRect().top));

describe("live updates", { concurrency: 3 }, () => {
  let cluster;
  before(async () => {
    cluster = await Cluster.start();
    cluster.work("gpu-1");
    await cluster.run("steady");
    await until("samples arrive", async () => (await cluster.get("/v1/campaigns/steady")).committed);
  });
  after(() => cluster?.stop());

  test("eight visible tabs on one node all load and update", async (t) => {
    const pages = [await open(t, browser, `${cluster.url}/fleet`)];
    while (pages.length < 8) {
      const page = await pages[0].context().newPage();
      await page.goto(`${cluster.url}/fleet/gpu-1`);
      pages.push(page);
    }
    await Promise.all(pages.map((page) => updates(page, 2)));
  });

  test("a hidden or paused tab has no stream, and catches up", async (t) => {
    const page = await open(t, browser, `${cluster.url}/cluster`);
    let streams = 0;
    const count = (change) => (request) =>
      (streams += request.resourceType() === "eventsource" && request.url().endsWith("/fleet") ? change : 0);
    page.on("request", count(1)).on("requestfailed", count(-1)).on("requestfinished", count(-1));
    await page.goto(`${cluster.url}/fleet`);
    // Headless Chromium never hides a tab by itself.
    const hide = (value) =>
      page.evaluate((value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
      }, value);
    for (const stop of [hide, () => page.keyboard.press("p")]) {
      await updates(page, 1);
      assert.equal(streams, 1);
      await stop(true);
      await until("the stream is closed", () => streams === 0);
      await stop(false);
    }
    await updates(page, 1);
  });

  test("focus, a selection and a half-typed reason outlive 20 updates", async (t) => {
    const typing = await open(t, browser, `${cluster.url}/fleet/gpu-1`);
    await typing.getByRole("button", { name: "Hold" }).click();
    await typing.keyboard.type("its fan is lud");
    for (const key of ["ArrowLeft", "ArrowLeft"]) await typing.keyboard.press(key);

    const reading = await open(t, browser, `${cluster.url}/fleet/gpu-1`);
    const committed = reading.locator("#totals dd").nth(4); // a number that changes with every update
    await committed.evaluate((element) => getSelection().selectAllChildren(element));
    const selected = () => reading.evaluate(() => getSelection().toString());
    const before = await selected();

    await Promise.all([updates(typing, 20), updates(reading, 20)]);
    await typing.keyboard.type("o");
    assert.equal(await typing.getByRole("textbox", { name: "Reason" }).inputValue(), "its fan is loud");
    assert.equal(await selected(), before);
    await reading.evaluate(() => getSelection().removeAllRanges());
    await until("the number catches up", async () => (await committed.innerText()) !== before);
  });

  test("a new alert and a new row do not move the focused row, and only the alert is announced", async (t) => {
    const page = await open(t, browser, cluster.url);
    await page.getByRole("link", { name: "Cost" }).focus();
    await page.keyboard.press("Tab");
    const row = page.locator("#campaign-steady");
    const before = await top(row);
    await cluster.run("newer", { generator: "missing" });
    await page.locator("#attention-rows").waitFor({ state: "attached" });
    await updates(page, 1);
    assert.equal(await top(row), before);
    assert.equal(await page.locator("#campaign-newer").count(), 0);
    assert.match(await page.locator("#announcer").textContent(), /^Campaign newer is stalled: [^.]*\.$/);
    await page.evaluate(() => document.activeElement.blur());
    await page.locator("#campaign-newer").waitFor();
  });

  test("a page at a follower outlives the leader, and says when there is none", async (t) => {
    const cluster = await start(t, { nodes: 3 });
    cluster.work("gpu-1");
    await cluster.run("steady");
    // On a busy machine, an election may have replaced the first node as the leader.
    const leader = await until("a node leads", async () => {
      for (const node of cluster.nodes) if ((await cluster.get("/v1/node", node)).role === "leader") return node;
    });
    const [follower, third] = cluster.nodes.filter((node) => node !== leader);
    const page = await open(t, browser, `${follower.url}/fleet/gpu-1`);
    await page.getByRole("button", { name: "Hold" }).click();
    await page.keyboard.type("typed before");

    const samples = await open(t, browser, `${follower.url}/campaigns/steady/samples`);
    const thumbnail = () =>
      samples
        .locator("#tiles img")
        .first()
        .evaluate((image) => image.naturalWidth > 0);
    await until("a follower serves a thumbnail", thumbnail);

    leader.process.kill("SIGKILL");
    await page.getByText(new RegExp(`leader (${follower.name}|${third.name})`)).waitFor();
    await samples.getByLabel("part").selectOption("gear");
    await until("the new leader lists samples", async () =>
      (await samples.locator("#tiles .clip").allInnerTexts()).every((text) => text.startsWith("gear")),
    );
    await until("it draws them", thumbnail);
    await updates(page, 2);
    await page.keyboard.type(" and after");
    await page.keyboard.press("Enter");
    await page.locator("#standing", { hasText: "typed before and after" }).waitFor();

    third.process.kill("SIGKILL");
    await once(third.process, "exit");
    await page.locator("#offline", { hasText: "no leader" }).waitFor();
    assert.ok(await page.locator("#standing").isVisible());
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByText("The cluster has no leader.").waitFor();
    assert.ok(await page.locator("#campaign-steady").isVisible());
  });

  test("no SQL process runs while nothing changes", async (t) => {
    const cluster = await start(t);
    cluster.work("gpu-1");
    await cluster.run("small", { samples: 20 });
    await until("the campaign is done", () => cluster.get("/v1/datasets/small"));
    // The page faults of the server's children that have exited: it grows with every query.
    const faults = () => readFileSync(`/proc/${cluster.nodes[0].process.pid}/stat`, "utf8").split(") ")[1].split(" ")[8];
    const pages = [];
    for (const path of ["/", "/fleet", "/budgets", "/datasets", "/assets"]) pages.push(await open(t, browser, cluster.url + path));
    // For the views that need SQL, an event stream stands in for a tab. It has its first results once nothing is pending.
    const ofCampaign = ["", "/slice?where=light=day", "/samples", "/samples/r1-t0-i0-a0", "/decisions", "/review"];
    for (const path of ["/review", ...ofCampaign.map((path) => `/campaigns/small${path}`)]) {
      const stream = await fetch(cluster.url + path, { headers: { Accept: "text/event-stream" } });
      const chunks = [];
      stream.body.pipeTo(new WritableStream({ write: (chunk) => chunks.push(chunk) })).catch(() => {}); // it ends with the server
      const latest = () => Buffer.concat(chunks).toString().split("event: page").at(-1);
      await until(`${path} is complete`, () => latest().includes("</footer>") && !latest().includes("Loading…"));
    }
    await pages[0].waitForTimeout(4000); // for the first results
    const before = faults();
    await pages[0].waitForTimeout(12_000); // longer than any result is cached for while it changes
    assert.equal(faults(), before);
    await cluster.hone("sql", "SELECT 1");
    await until("a query is noticed", () => faults() !== before);
  });
});
