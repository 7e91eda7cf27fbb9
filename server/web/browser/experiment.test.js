// An experiment's page and report, for a project that has run twice: first to the verdict better, and then to worse.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster } from "./cluster.js";

// The scores favour large parts. The winning arm gets every nut right, but fewer bolts.
const train = (winner) => `
const fs = require("node:fs");
const [data, results] = process.argv.slice(2);
const samples = fs.readFileSync(data + "/train.jsonl", "utf8").trim().split("\\n").map(JSON.parse);
fs.writeFileSync(results + "/scores.csv", "sample,score\\n" + samples.map((s) => s.hone.key + "," + s.size.trim() + "\\n").join(""));
const right = process.env.HONE_ARM === "${winner}" ? { nut: 100, bolt: 80 } : { nut: 30, bolt: 90 };
const rows = Object.keys(right).flatMap((label) =>
  [...Array(100).keys()].map((i) => [label + i, label, i < right[label] ? label : "other"].join() + "\\n"));
fs.writeFileSync(results + "/outcomes.csv", "example,label,prediction\\n" + rows.join(""));`;

describe("an experiment", () => {
  let cluster, browser, url;
  const write = (name, text) => writeFileSync(join(cluster.dir, "task", name), text);
  const run = (...flags) => cluster.spawn(["run", "task", "--seeds", "3", "--jobs", "2", "--listen", "127.0.0.1:0", ...flags]);
  const headings = (page) => page.locator("#experiment h2").allInnerTexts();

  before(async () => {
    cluster = new Cluster();
    browser = await launch();
    mkdirSync(join(cluster.dir, "task"));
    write("space.yaml", "{name: parts, factors: [{name: size, kind: integer, range: [1, 3]}]}");
    write("campaign.yaml", "{name: parts, space: parts, generator: parts, samples: 160, rounds: 2}");
    write(
      "hone.yaml",
      `generator: echo {size} > {dir}/size.txt; echo '<b>{seed}</b>' > {dir}/note.txt
train: exec "${process.execPath}" train.cjs {data} {results}
format: jsonl
train_once: control`,
    );

    write("train.cjs", train("hone"));
    await once(run(), "close");
    write("train.cjs", train("control"));
    [, url] = await run("--keep").prints(/stays at (http:\/\/[^/]+)/, 200_000);
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the overview lists the project's runs with their verdicts, and omits the sections of shared servers", async (t) => {
    const page = await open(t, browser, `${url}/?wait=1`);

    assert.deepEqual(await page.locator("#experiments tbody td:first-of-type").allInnerTexts(), ["worse", "better"]);
    assert.equal(await page.getByRole("link", { name: /^(Cluster|Budgets)$/ }).count(), 0);
    await audit(page);
  });

  test("the page and the kept report have the same text, from the verdict to the next step", async (t) => {
    const page = await open(t, browser, `${url}/experiments/parts-2?wait=1`);
    const report = await open(t, browser, `file://${join(cluster.dir, "task/hone-results/parts-2.hone/report.html")}`);
    // Only the run knows the project's format, so the commands differ.
    const text = async (page) => (await page.locator("#experiment").textContent()).replace(/.*hone dataset export.*/, "").trim();

    assert.deepEqual(await headings(page), [
      "Steering the generator, together with any difference in training, made the model worse. It was not compared with the data that you had before.",
      "How Hone differs from the control",
      "The samples",
      "What Hone changed",
      "Advice on the space",
      "What got better, and what got worse",
      "Results by class",
      "Next step",
      "All runs of this project",
    ]);
    assert.equal(await text(report), await text(page));
    assert.match(await report.locator("#next code").innerText(), /export parts-2\.control --format jsonl /);
    assert.match(await page.locator("#next code").innerText(), /export parts-2\.control /);
    assert.equal(await page.locator("#verdict circle").count(), 3 + 1);
    assert.match(await page.locator("#progress").innerText(), /first run, parts, the control had 60\.0 % and Hone 90\.0 %/);
    await audit(page);
  });

  test("the first screen of an earlier run's report has its figures, at 400 pixels too", async (t) => {
    const file = `file://${join(cluster.dir, "task/hone-results/parts.hone/report.html")}`;
    const report = await open(t, browser, file, { viewport: { width: 400, height: 700 } });

    assert.deepEqual(await report.locator("#verdict dd").allInnerTexts(), ["60.0 %", "90.0 %", "+30.0"]);
    const chart = await report.locator(".gains").boundingBox();
    assert.ok(chart.y + chart.height <= 700 && chart.x + chart.width <= 400);
    assert.equal(await report.locator("#details").getAttribute("open"), null);
  });

  test("the page names each difference between the arms, and gives its charts a scale", async (t) => {
    const page = await open(t, browser, `${url}/experiments/parts?wait=1`);

    assert.deepEqual(await page.locator("#differences dt").allInnerTexts(), ["Steering", "Training job", "Trainings"]);
    const mean = await page.locator(".gains .mean").getAttribute("cx");
    assert.equal(await page.locator(".tick-label", { hasText: "+30" }).getAttribute("x"), mean);
    assert.equal(await page.locator(".share-axis span").first().innerText(), "0 %");
  });

  test("a factor that moved has examples of the level that gained, which open with their text", async (t) => {
    const page = await open(t, browser, `${url}/experiments/parts?wait=1`);

    const examples = page.locator(".level-examples > div", { hasText: "More of 3" });
    await examples.getByRole("button").first().click();

    assert.match(await page.locator(":popover-open dl").innerText(), /^size\s+3$/);
    assert.match(await page.locator(":popover-open .sample-text").innerText(), /<b>\d+<\/b>/);
  });

  test("a class that got worse is shown after the verdict better, and leads to its examples", async (t) => {
    const page = await open(t, browser, `${url}/experiments/parts?wait=1`);

    assert.match(await page.locator("#shifts tbody tr").last().innerText(), /^3\s+3\d\.\d % → [4-9]\d\.\d %/);
    assert.match(await page.locator("#changes tr", { hasText: "bolt" }).innerText(), /90\.0 %\s+80\.0 %\s+3 of 3/);
    await page.getByRole("link", { name: "label: bolt" }).click();
    await page.getByRole("link", { name: "Broken 10" }).waitFor();

    await page.getByRole("link", { name: "The experiment's verdict" }).click();
    await page.getByRole("heading", { name: /made the model better/ }).waitFor();
  });
});
