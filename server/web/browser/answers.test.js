// Labels and predictions: on tiles, in the confusion matrix, and on an image with objects.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster } from "./cluster.js";

const markup = `<img src=x onerror=alert(1)> & "it's" 100%s`;
const png = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==", "base64");

describe("labels and predictions", () => {
  let cluster, browser;
  const write = (name, content) => writeFileSync(join(cluster.dir, name), content);
  const names = (page) => page.locator("#tiles a").evaluateAll((tiles) => tiles.map((tile) => tile.title));

  // evaluate pushes a model's outcomes, and opens its page.
  async function evaluate(t, space, model, rows) {
    write("rows.jsonl", rows.map((row) => JSON.stringify(row)).join("\n"));
    await cluster.hone("outcomes", "push", "rows.jsonl", "--space", space, "--model", model, "--eval-set", `${space}-test@1`);
    return open(t, browser, `${cluster.url}/models/${model}?wait=1`);
  }

  async function chooseCell(page, name) {
    await page.getByRole("link", { name, exact: true }).click();
    await page.locator(".confusion [aria-current]").waitFor();
  }

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    await cluster.put("space", { name: "signs", factors: [{ name: "light", levels: ["low", "day"] }] });
    await cluster.put("space", { name: "pets", factors: [{ name: "label", levels: ["cat", "dog"] }] });
    mkdirSync(join(cluster.dir, "pets/cat"), { recursive: true });
    for (const name of ["a", "b"]) {
      write(`pets/cat/${name}.image.png`, Buffer.concat([png, Buffer.from(name)]));
      write(`pets/cat/${name}.boxes.json`, JSON.stringify([{ class: "ear", box: [0, 0, 1, 1] }]));
    }
    await cluster.hone("import", "pets", "--space", "pets", "--name", "pets-test", "--members", "image,boxes");
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("of 1,000 classes, the matrix shows the most confused, and any that is chosen", async (t) => {
    const rows = Array.from({ length: 1000 }, (_, i) => ({ example: `x${i}`, label: i, prediction: i === 900 ? 901 : i }));
    const page = await evaluate(t, "signs", "many@1", rows);
    assert.equal(await page.locator(".confusion tbody tr").count(), 11);
    await page.getByText("hone import FOLDER --space signs").waitFor();
    await chooseCell(page, "1: 900 predicted as 901");
    assert.deepEqual(await names(page), ["x900"]);
    await audit(page);

    await page.locator("#choose-label").selectOption("777");
    await page.getByRole("link", { name: "1: 777 predicted as 777" }).waitFor();
  });

  test("an image marks the objects that a detector missed", async (t) => {
    const page = await evaluate(t, "pets", "detector@1", [
      { example: "cat/a", object: "true:ear:0", correct: false },
      { example: "cat/a", object: "false:paw:0", correct: false },
      { example: "cat/b", object: "true:ear:0", correct: true },
    ]);
    await chooseCell(page, "1: ear predicted as (none)");
    assert.deepEqual(await page.locator(".answer").allInnerTexts(), ["missed 1 × ear", "1 false detection"]);

    await page.getByTitle("cat/a").click();
    assert.match(await page.locator("#picture").getAttribute("src"), /missed=ear%3A0/);
    await page.getByRole("link", { name: "Show missed" }).waitFor();
    await audit(page);
  });

  test("a factor named label is the label, a prediction stays text, and an erasure removes it", async (t) => {
    const page = await evaluate(t, "pets", "classifier@1", [
      { example: "cat/a", prediction: "cat" },
      { example: "cat/b", prediction: markup },
    ]);
    await page.getByRole("link", { name: "Right 1" }).waitFor();
    await chooseCell(page, `1: cat predicted as ${markup}`);
    assert.deepEqual(await page.locator(".answer").allInnerTexts(), ["label cat", `predicted ${markup}`]);
    await audit(page);

    const digest = (await page.getByTitle("cat/b").getAttribute("href")).split("/").at(-1);
    await cluster.hone("sample", "erase", digest, "--reason", "a request", "--yes");
    await page.goto(`${cluster.url}/models/classifier@1?wait=1`);
    await page.getByRole("link", { name: "1: cat predicted as cat" }).waitFor();
    assert.doesNotMatch(await page.content(), /onerror/);
  });
});
