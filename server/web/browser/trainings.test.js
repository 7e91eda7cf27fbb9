// The panel of trainings: it follows a running job, and relates each curve to its row.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { audit, cutOff, launch, open } from "./browser.js";
import { Cluster } from "./cluster.js";

describe("trainings", () => {
  let cluster, browser;

  async function post(path, body) {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch(cluster.url + path, { method: "POST", headers, body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  }
  const report = (version, fields) => post(`/v1/models/net/${version}/training`, { space: "lab", ...fields });
  const log = (version, first, ...losses) =>
    post(
      `/v1/outcomes?space=lab&model=net@${version}`,
      losses.map((loss, i) => ({ epoch: first + i, train_loss: loss })),
    );

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    await cluster.put("space", { name: "lab", factors: [{ name: "light", levels: ["day", "low"] }] });
    await report("calm", { state: "running", parameters: { rate: 0.1 }, tracker: "https://tracker.example/calm" });
    await log("calm", 0, 2, 1.5, 1);
    await log("wild", 0, 3, 1e9, "NaN");
    await report("wild", { state: "failed", problem: "FloatingPointError", parameters: { rate: 10 } });
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the pointer and the focus identify a curve, which grows while the training runs", async (t) => {
    const page = await open(t, browser, `${cluster.url}/models`);
    const row = (version) => page.locator(`[id="trial-net@${version}"]`);
    await row("wild").getByText("diverged").waitFor();
    await audit(page);
    assert.deepEqual(await cutOff(page), []);

    await page.locator('[id="curve-net@calm"] circle').hover();
    await page.locator("#reading").getByText("net@calm, epoch 2: 1").waitFor();
    await row("calm").and(page.locator(".pointed")).waitFor();

    await log("calm", 3, 0.625);
    await row("calm").getByText("0.625").waitFor();
    await page.mouse.move(0, 0);
    await row("wild").getByRole("link").focus();
    await page.locator('[id="curve-net@wild"].pointed').waitFor();
  });
});
