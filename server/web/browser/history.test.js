// A model line's history, and the links that lead to it and from it.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";

describe("history", () => {
  let cluster, browser;
  const rows = 400;

  // seal posts a night's outcomes, of which half are in low light. Only those fail.
  async function seal(line, night, failures) {
    const outcomes = Array.from({ length: rows }, (_, i) => `n${night}-${i},${i < rows / 2 ? "low" : "day"},${i >= failures}\n`);
    writeFileSync(join(cluster.dir, "rows.csv"), `example,light,correct\n${outcomes.join("")}`);
    await cluster.hone("outcomes", "push", "rows.csv", "--space", "lab", "--model", `${line}@${night}`, "--eval-set", `field@${night}`);
    await cluster.hone("model", "seal", `${line}@${night}`, "--rows", `${rows}`);
  }

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    await cluster.put("space", { name: "lab", factors: [{ name: "light", levels: ["day", "low"] }] });
    await cluster.run("site", { space: "lab", gates: [], samples: 10, learn_from: [{ model_line: "detector" }] });
    for (const [i, failures] of [8, 8, 8, 8, 100].entries()) await seal("detector", i + 1, failures);
    await seal("control", 5, 160);
    await until("an alert appears", async () => (await cluster.get("/v1/attention")).items.some((item) => item.rule === "failures"));
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the overview's alert leads to the history, and its mark to the alert's text", async (t) => {
    const page = await open(t, browser, cluster.url);
    await audit(page);
    await page.getByRole("link", { name: "Inspect" }).first().click();
    await page.locator(".marks.bad circle").first().click();
    assert.match(await page.locator("#alerts li:target").innerText(), /since night 5.*model detector fails/s);
    await audit(page);
  });

  test("an alert's examples get their images once their set is imported", async (t) => {
    const png = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==", "base64");
    const alert = (await cluster.get("/v1/alerts")).alerts.find((found) => found.rule === "failures");
    const page = await open(t, browser, `${cluster.url}/alerts/${alert.id}`);
    await page.getByText("Hone does not have the files").waitFor();
    await audit(page);

    writeFileSync(join(cluster.dir, "photo.png"), png);
    for (const night of [1, 2, 3, 4, 5]) {
      writeFileSync(join(cluster.dir, "field.csv"), `example,file\nn${night}-0,photo.png\n`);
      await cluster.hone("import", "field.csv", "--space", "lab", "--name", "field");
    }
    await page.reload();
    await page.getByAltText("Sample n5-0").waitFor();
  });

  test("the list of models, a version and a campaign link to the history", async (t) => {
    for (const path of ["/models", "/models/detector@5", "/campaigns/site"]) {
      const page = await open(t, browser, cluster.url + path);
      await page.locator('a[href$="models/detector"]').click();
      await page.getByRole("heading", { name: "Real accuracy" }).waitFor();
    }
  });

  test("a slice is shown beside a control, and a point leads to its failures", async (t) => {
    const page = await open(t, browser, `${cluster.url}/models/detector`);
    await page.getByLabel("Slice").selectOption("light=low");
    await page.getByRole("heading", { name: "Real accuracy in light=low" }).waitFor();
    await page.getByLabel("Compare with").selectOption("control");
    await page.locator(".legend", { hasText: /detector 50\.0%.*control 20\.0%/s }).waitFor();
    await page.getByText("By night", { exact: true }).click();
    await audit(page);
    await page.getByRole("link", { name: /^detector@5, night 5: 50\.0%/ }).click();
    await page.waitForURL(/\/models\/detector@5\?result=wrong&set=field%405&where=light%3Dlow$/);
  });
});
