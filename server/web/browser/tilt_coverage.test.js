// The tilt of a round, its review, and coverage maps of large spaces, on one server with finished campaigns.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, fixtures, until } from "./cluster.js";

const longFactor = "a_factor_whose_name_has_sixty_two_characters_and_has_no_spaces";
const longLevel = `<b>${"long".repeat(14)}`;

describe("tilt and coverage", { concurrency: 2 }, () => {
  let cluster, browser;

  const campaign = (name) => cluster.get(`/v1/campaigns/${name}`);
  const ended = (name) => until(`${name} has ended`, async () => (await campaign(name)).state.startsWith("done"));
  async function visit(t, path, width = 1440) {
    const page = await open(t, browser, `${cluster.url}/campaigns/${path}`, { viewport: { width, height: 900 } });
    await page.locator(".pending").first().waitFor({ state: "detached" });
    return page;
  }
  const overflow = (locator) => locator.evaluate((element) => element.scrollWidth - element.clientWidth);

  // score posts scores for the first round of "tilted": low light is useful for bolts, and glare for the other parts.
  async function score() {
    await until("round 1 is committed", async () => (await campaign("tilted")).committed === 200);
    const { samples } = await until("round 1 is listed", async () => {
      const list = await cluster.get("/v1/campaigns/tilted/samples?limit=200");
      return list.matching === 200 && list;
    });
    const rows = samples.map(
      ({ digest, levels }, i) => `${digest},${(levels.light === (levels.part === "bolt" ? "low" : "glare")) + i / 1000}\n`,
    );
    writeFileSync(join(cluster.dir, "scores.csv"), `sample,score\n${rows.join("")}`);
    await cluster.hone("outcomes", "push", "scores.csv", "--space", "parts", "--model", "net@tilted.1", "--score", "score");
    await cluster.hone("model", "seal", "net@tilted.1", "--rows", "0");
  }

  before(async () => {
    const gate = `picky="${process.execPath}" "${join(fixtures, "gate.js")}" ${btoa("the fifth")}`;
    [cluster, browser] = await Promise.all([Cluster.start({ flags: ["--gate-cmd", gate] }), launch()]);
    cluster.work("gpu-1", { flags: ["--slots", "2"], environment: { MILLIS: 0 } });
    const learns = { rounds: 2, quota_by: "part", learn_from: [{ model_line: "net" }] };
    await cluster.run("tilted", { samples: 400, first_samples: 200, unit_size: 50, gates: ["picky"], max_attempts: 20, ...learns });
    const numbered = (prefix, n) => Array.from({ length: n }, (_, i) => `${prefix}-${i}`);
    const factors = [
      { name: "part", levels: [longLevel, ...numbered("part", 999)] },
      { name: longFactor, levels: [longLevel, ...numbered("kind", 11)] },
    ];
    await cluster.put("space", { name: "wide", factors });
    // The gate rejects every fifth sample, and none gets a second attempt.
    await cluster.run("wide", { space: "wide", samples: 40, unit_size: 40, gates: ["picky"], max_attempts: 1 });
    await score();
    await Promise.all(["tilted", "wide"].map(ended));
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the tilt is shown by class, and each level leads to its samples", async (t) => {
    const page = await visit(t, "tilted");
    const { tilt } = (await cluster.get("/v1/campaigns/tilted/rounds/2")).decision;
    const bolts = tilt.within.find(({ stratum }) => stratum === "part=bolt");
    const row = page.locator("#tilt").getByRole("row", { name: /part=bolt/ });
    const shown = (await row.getByRole("cell").allInnerTexts()).slice(1).map(Number.parseFloat);
    for (const [i, probability] of [bolts.from, bolts.to].entries()) assert.ok(Math.abs(shown[i] - 100 * probability) < 0.06, `${shown}`);
    await page.getByText("Drawing probabilities in round 2, within each level of part").waitFor();
    await audit(page);
    await row.getByRole("link", { name: "light=low" }).click();
    await page.waitForURL(/samples/);
    assert.deepEqual(new URL(page.url()).searchParams.getAll("where"), ["part=bolt", "light=low"]);
    await page.locator(".tiles li", { hasText: "bolt · low" }).first().waitFor();
  });

  test("the review opens on the tilted round, and a rejected sample's main action agrees with the gate", async (t) => {
    const page = await visit(t, "tilted/review");
    await page.getByText("Sample scores tilted round 2.").waitFor();
    assert.match(await page.locator("#verdict .verdicts > .primary").innerText(), /^Accept/);
    const { items } = await cluster.get("/v1/campaigns/tilted/review?queue=tilt");
    assert.deepEqual([items.length, new Set(items.map((item) => item.scenario.part)).size], [16, 3]);
    const unfiltered = await cluster.get("/v1/campaigns/tilted/review"); // as released clients know it
    assert.deepEqual([unfiltered.pending, unfiltered.matching], [unfiltered.queues.rejected, unfiltered.queues.rejected]);
    await Promise.all([page.waitForEvent("load"), page.keyboard.press("a")]);
    await page.getByRole("link", { name: "Tilted rounds 15" }).waitFor();
    assert.match(await cluster.hone("round", "replay", "tilted"), /identical/);

    await page.getByRole("link", { name: /^Rejected/ }).click();
    await page.getByRole("button", { name: "Appeal" }).waitFor();
    assert.match(await page.locator("#verdict .primary:visible").innerText(), /^Confirm rejection/);
    await audit(page);
    await Promise.all([page.waitForEvent("load"), page.keyboard.type("r\n")]);
    const reviewed = await cluster.get("/v1/campaigns/tilted/review?status=reviewed&queue=rejected");
    assert.equal(reviewed.items[0].review.verdict, "reject");
  });

  test("levels that a tilt under-samples are not short", async (t) => {
    const page = await visit(t, "tilted?rows=part&columns=light");
    await page.locator("#coverage td.fewer").first().waitFor();
    assert.equal(await page.locator("#coverage .short").count(), 0);
    assert.doesNotMatch(await page.locator("#coverage").innerText(), /short|left/);
  });

  test("of 1,000 levels, those that are short come first, and the others can be found", async (t) => {
    const page = await visit(t, "wide");
    await page.getByText("8 samples short of what the rounds asked for").waitFor();
    await page.getByText("(other) sums 989 levels of part.").waitFor();
    assert.equal(await page.locator("#coverage tbody tr:not(:last-child) .short").count(), 8);
    assert.equal(await overflow(page.locator("#coverage .scroll")), 0, "twelve columns fit");
    await audit(page);

    const rows = () => page.locator("#coverage tbody th").allInnerTexts();
    const first = await rows();
    await page.getByRole("link", { name: "More levels" }).click();
    await until("the next levels are shown", async () => (await rows()).filter((level) => !first.includes(level)).length === 11);
    await page.waitForLoadState(); // the page's script applies the filter
    await page.getByLabel("Find a level").fill("PART-998");
    await until("the level is found", async () => (await rows()).join() === "part-998,(other)");
    await page.getByLabel("Find a level").fill("absent");
    await page.getByText("No level contains “absent”.").waitFor();
  });

  test("long names widen no view of a phone", async (t) => {
    const where = `where=${encodeURIComponent(`${longFactor}=${longLevel}`)}`;
    for (const path of ["wide/samples", `wide/slice?${where}`, "wide/review", `wide?rows=${longFactor}&columns=part`]) {
      assert.equal(await overflow((await visit(t, path, 400)).locator("html")), 0, path);
    }
  });
});
