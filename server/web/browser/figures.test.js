// Accuracy on the overview and on a campaign's page, and the links to the examples behind it.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";

describe("figures", () => {
  let cluster, browser;
  const target = async (link) => {
    const url = new URL(await link.getAttribute("href"), link.page().url());
    return decodeURIComponent(url.pathname + url.search);
  };

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    cluster.work("gpu-1");
    await cluster.put("space", { name: "lab", factors: [{ name: "light", levels: ["day", "low"] }] });
    await cluster.put("policy", { name: "ours", pins: [{ slice: { light: "low" }, share: 0.2, author: "ann", reason: "dark" }] });
    await cluster.put("policy", { name: "even", strategy: "uniform" });
    for (const [name, failed] of Object.entries({ ours: 4, even: 12 })) {
      await cluster.run(name, { space: "lab", policy: name, gates: [], samples: 10, learn_from: [{ model_line: name, eval_set: "pool" }] });
      await until(`${name} is done`, async () => (await cluster.get(`/v1/campaigns/${name}`)).state === "done");
      const rows = [...Array(40).keys()].map((i) => `e${i},${i < 20 ? "low" : "day"},${i >= failed}\n`);
      writeFileSync(join(cluster.dir, "rows.csv"), `example,light,correct\n${rows.join("")}`);
      await cluster.hone("outcomes", "push", "rows.csv", "--space", "lab", "--model", `${name}@1`, "--eval-set", "test");
      await cluster.hone("model", "seal", `${name}@1`, "--rows", "40");
    }
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the overview shows a campaign's accuracy beside its control's", async (t) => {
    const page = await open(t, browser, cluster.url);
    const link = (name) => page.locator("#campaign-ours").getByRole("link", { name });
    assert.equal(await target(link("90.0%")), "/models/ours@1?set=test&vs=even@1");
    assert.equal(await target(link("70.0%")), "/models/even@1?result=wrong&set=test");
    await audit(page);
  });

  test("at any width, the title comes first, then the verdict, and then the figures", async (t) => {
    const page = await open(t, browser, `${cluster.url}/campaigns/ours?wait=1`);
    for (const width of [400, 1000, 1280]) {
      await page.setViewportSize({ width, height: 800 });
      let bottom = 0;
      for (const selector of ["h1", "#verdict", "#totals", "#accuracy"]) {
        const box = await page.locator(selector).boundingBox();
        assert.ok(box.y >= bottom, `${selector} is too high at ${width} px`);
        bottom = box.y + box.height;
      }
    }
  });

  test("the verdict, the worst slice and a chart's points lead to their examples", async (t) => {
    const page = await open(t, browser, `${cluster.url}/campaigns/ours`);
    assert.equal(await target(page.locator("#verdict")), "/models/ours@1?set=test&vs=even@1");
    assert.equal(
      await target(page.locator("#key-worst").getByRole("link", { name: "80.0%" })),
      "/models/ours@1?set=test&vs=even@1&where=light=low",
    );
    await audit(page);
    await page.getByRole("link", { name: /^version 1, .*: 40\.0%/ }).click();
    await page.waitForURL(/\/models\/even@1\?result=wrong&set=test&where=light%3Dlow$/);
  });
});
