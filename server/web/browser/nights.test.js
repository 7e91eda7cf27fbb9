// A nightly loop on the overview, and its own page.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster } from "./cluster.js";

describe("nights", () => {
  const loop = "lab-nightly";
  const markup = "<img src=x> was too slow";
  let cluster, browser;
  let revision = 0;

  async function record(entry) {
    const body = JSON.stringify({ revision, ...entry });
    const response = await fetch(`${cluster.url}/v1/loops/${loop}`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body,
    });
    const answer = await response.json();
    assert.ok(response.ok, JSON.stringify(answer));
    revision = answer.revision;
  }

  function night(number, state) {
    const day = `2025-03-0${number}`;
    const name = `${loop}@${day}`;
    const model = { name, path: "best.pt", sha256: "0".repeat(64), trained_on: [`${loop}-1@${number}`], samples: 200, labels: 5 };
    const figures = [
      { model: name, eval_set: "held-out@1", value: 0.9, examples: 500 },
      { model: name, eval_set: "answers", random: true, value: 0.7 + number / 100, examples: 100, first_day: "2025-02-20", last_day: day },
    ];
    return { day, number, state, reason: "of its results", model, figures, photographs: { imported: 50, changed: number === 2 } };
  }

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    await cluster.put("space", { name: loop, factors: [{ name: "light", levels: ["day", "low"] }] });
    for (const [i, state] of ["promoted", "promoted", "promoted", "refused"].entries()) await record({ night: night(i + 1, state) });
    await record({ action: "hold", reason: markup });
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("the overview names the model in production, and leads to every night", async (t) => {
    const page = await open(t, browser, cluster.url);
    assert.match(await page.locator("main").innerText(), /@2025-03-03 was promoted.*74\.0% accuracy.*hone model release/s);
    await audit(page);

    await page.locator(`a[href$="/loops/${loop}"]`).first().click();
    await page.getByRole("heading", { name: "Accuracy in production" }).waitFor();
    const rows = await page.locator("table.nights tbody tr").allInnerTexts();
    assert.equal(rows.length, 5);
    assert.ok(rows[0].includes(markup), rows[0]);
    assert.match(rows[1], /2025-03-04\s+refused/i);
    await audit(page);

    await page.setViewportSize({ width: 390, height: 800 });
    const refused = await page.locator("table.nights tbody tr").nth(1).innerText();
    assert.match(refused, /74\.0%.*because of its results/s, "a phone shows every column");
  });

  test("a tuner rolls back with a reason, and is told that the project has yet to deploy the model", async (t) => {
    const page = await open(t, browser, `${cluster.url}/loops/${loop}`);
    await page.locator("#actions").getByRole("button", { name: "Roll back" }).click();
    const dialog = page.getByRole("dialog", { name: `Roll back to ${loop}@2025-03-02?` });
    await dialog.getByRole("button", { name: "Roll back" }).click();
    await dialog.getByText("needs a reason").waitFor();

    await dialog.getByLabel("Reason").fill("it misses the new part");
    await dialog.getByRole("button", { name: "Roll back" }).click();

    await page.locator("#figures").getByText("not deployed yet").waitFor();
    assert.match(await page.locator("main").innerText(), /hone model deploy.*@2025-03-02 was restored by web.*it misses the new part/s);
    const { production, undeployed } = await cluster.get(`/v1/loops/${loop}`);
    assert.deepEqual([production.name, undeployed.name], [`${loop}@2025-03-03`, `${loop}@2025-03-02`]);
  });
});
