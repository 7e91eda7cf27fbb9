// The overview, fleet, datasets, budgets and cluster, on one server while a campaign runs.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { after, before, describe, test } from "node:test";
import { audit, cutOff, launch, open, updates } from "./browser.js";
import { Cluster, until } from "./cluster.js";

const markup = `<script>alert(1)</script><img src=x onerror=alert(2)>"'`;

describe("views", { concurrency: 3 }, () => {
  let cluster, browser;
  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    cluster.work("gpu-1", { gpus: 2, environment: { GPU_NAME: markup } });
    cluster.work("gpu-2", { gpus: 2, environment: { HOT: 1 } });
    cluster.work("spare-1");
    cluster.work("spare-2");
    const price = { gpu_hour: 2.5, currency: "USD" };
    await cluster.run("a-campaign-with-a-long-name-and-a-tag", { samples: 10, priority: "high", price });
    await cluster.run("done", { samples: 10, price });
    await cluster.run("steady", { owner: markup, price });
    await cluster.run("stalled", { generator: "missing", price });
    await cluster.hone("budget", "set", "1000", "--currency", "USD", "--per", "month");
    await until("a dataset is published", () => cluster.get("/v1/datasets/done"));
    await until("the GPUs report", async () => {
      const { totals } = await cluster.get("/v1/fleet");
      return totals.workers === 4 && totals.gpus === 4 && totals.unhealthy === 1;
    });
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("every view is accessible in both themes, from 400 to 1,600 px, and shows users' text as text", async (t) => {
    const page = await open(t, browser, cluster.url);
    for (const [path, text] of Object.entries({
      "/": markup,
      "/attention": "Campaign stalled is stalled",
      "/fleet": "throttled by heat",
      "/fleet/gpu-1": markup,
      "/datasets": "done@1",
      "/datasets/done": "Retire",
      "/budgets?by=owner": markup,
      "/cluster": "Failures tolerated",
      "/login": "paste a token",
      "/fleet/nobody": "No worker of this name is connected",
      "/nope": "There is no page /nope",
    })) {
      await page.goto(cluster.url + path);
      await page.getByText(text).first().waitFor();
      await audit(page);
      assert.deepEqual(await cutOff(page), [], path);
    }
  });

  test("the overview begins with what needs a person, and shows each campaign's rate", async (t) => {
    const page = await open(t, browser, cluster.url);
    assert.match(await page.locator("main section").first().innerText(), /Needs attention.*no connected worker has generator missing/s);
    await until("the rate is shown", async () => Number(await page.locator("#campaign-steady [data-label='Samples/s']").innerText()) > 0);
  });

  test("filters and sorting are in the URL", async (t) => {
    const page = await open(t, browser, `${cluster.url}/fleet`);
    const names = () => page.locator("#worker-rows th a").allInnerTexts();
    await page.keyboard.press("/");
    await page.keyboard.type("gpu-");
    await until("the worst GPU worker is first", async () => (await names()).join() === "gpu-2,gpu-1");
    await page.getByRole("link", { name: "Worker", exact: true }).click();
    await page.waitForURL(`${cluster.url}/fleet?q=gpu-&sort=name`);
    assert.deepEqual(await names(), ["gpu-1", "gpu-2"]);
    await page.getByRole("searchbox").fill("tpu");
    await page.getByText("No worker matches").waitFor();
  });

  test("a worker is held and released behind a proxy with a path prefix", async (t) => {
    const prefix = "/tools/hone";
    const outside = [];
    const proxy = createServer((from, to) => {
      if (!from.url.startsWith(`${prefix}/`)) return outside.push(from.url) && to.writeHead(404).end();
      const onward = request(cluster.url + from.url.slice(prefix.length), { method: from.method, headers: from.headers });
      onward
        .on("response", (response) => response.pipe(to.writeHead(response.statusCode, response.headers)))
        .on("error", () => to.destroy());
      to.on("close", () => onward.destroy());
      from.pipe(onward);
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    t.after(() => proxy.close().closeAllConnections());

    const page = await open(t, browser, `http://127.0.0.1:${proxy.address().port}${prefix}/`);
    await page.getByRole("link", { name: "Fleet" }).click();
    await page.getByRole("link", { name: "spare-1" }).click();
    await page.getByRole("button", { name: "Hold" }).click();
    const dialog = page.getByRole("dialog");
    await page.keyboard.type(markup);
    assert.equal(await dialog.locator("code").innerText(), `hone worker hold spare-1 --reason '${markup.replace("'", "'\\''")}'`);
    await audit(page);
    await page.keyboard.press("Enter");
    await page.locator("#standing", { hasText: markup }).waitFor();
    assert.equal((await cluster.get("/v1/workers/spare-1")).standing, "held");
    await page.getByRole("button", { name: "Release" }).click();
    await dialog.getByRole("button", { name: "Release" }).click();
    await page.locator("#standing").waitFor({ state: "detached" });
    assert.deepEqual(outside, []);
  });

  test("links and forms work without scripts", async (t) => {
    const page = await open(t, browser, `${cluster.url}/fleet/spare-2`, { javaScriptEnabled: false });
    await page.getByRole("button", { name: "Drain" }).click();
    await page.getByRole("textbox", { name: "Reason" }).fill("maintenance");
    await page.getByRole("dialog").getByRole("button", { name: "Drain" }).click();
    await page.waitForURL(`${cluster.url}/fleet`);
    assert.match(await page.locator("#worker-spare-2").innerText(), /draining.*maintenance/s);
  });

  test("a rejected form says why and keeps its text", async (t) => {
    const worker = cluster.work("leaving");
    const page = await open(t, browser, `${cluster.url}/fleet/leaving`); // appears once the worker has connected
    await page.getByRole("button", { name: "Drain" }).click();
    await page.keyboard.type("half a thought");
    worker.kill("SIGKILL");
    await page.locator("#head .badge", { hasText: "not connected" }).waitFor();
    await page.keyboard.press("Enter");
    assert.match(await page.getByRole("alert").innerText(), /leaving is not connected/);
    assert.equal(await page.getByRole("textbox", { name: "Reason" }).inputValue(), "half a thought");
  });

  test("the theme can be chosen, and is kept", async (t) => {
    const page = await open(t, browser, cluster.url, { colorScheme: "light" });
    const background = () => page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor);
    const light = await background();
    await page.getByRole("button", { name: /theme/ }).click();
    await page.reload();
    await updates(page, 1);
    assert.notEqual(await background(), light);
  });
});
