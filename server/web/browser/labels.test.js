// Answering a label request with the keyboard, and without JavaScript.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";

const markup = `<img src=x onerror=alert(1)> & "it's"`;
const png = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==", "base64");
const classes = ["gear", markup];

describe("labels", () => {
  let cluster, browser;
  function file(name, content) {
    writeFileSync(join(cluster.dir, name), content);
    return name;
  }
  async function ask(request) {
    const response = await fetch(`${cluster.url}/v1/spaces/parts/label-requests`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(request),
    });
    assert.equal(response.status, 200, await response.text());
  }
  async function answers(name) {
    const { examples } = await cluster.get(`/v1/spaces/parts/label-requests/${name}/examples`);
    return examples.map((example) => (example.none ? "none" : example.class));
  }
  // shows also waits for the page's script, which handles the keys.
  async function shows(page, example) {
    await page.getByRole("heading", { name: example, exact: true }).waitFor();
    await page.waitForLoadState();
  }

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start(), launch()]);
    await cluster.put("space", { name: "parts", factors: [{ name: "light", levels: ["low", "day"] }] });
    const rows = [0, 1, 2].map((i) => ({ example: `photo-${i}`, file: file(`${i}.png`, Buffer.concat([png, Buffer.from(`${i}`)])) }));
    rows.push({ example: markup, file: file("note.txt", "a loose gear") });
    await cluster.hone(
      "import",
      file("pool.jsonl", rows.map((row) => JSON.stringify(row)).join("\n")),
      "--space",
      "parts",
      "--name",
      "pool",
    );
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("keys label, skip and correct the examples of a request that needs attention", async (t) => {
    await ask({ name: "loop@1", dataset: "pool", classes, examples: ["photo-0", "photo-1", "photo-2"] });
    const page = await open(t, browser, `${cluster.url}/attention`);
    await page.locator("a[href*='labels/parts/loop@1']").first().click();
    await shows(page, "photo-0");
    await until("the image is drawn", () => page.locator("#picture").evaluate((image) => image.naturalWidth > 0));
    await audit(page);

    for (const [key, next] of [
      ["j", "photo-1"],
      ["1", "photo-2"],
      ["u", "photo-1"],
      ["2", "photo-2"],
      ["0", "photo-0"],
    ]) {
      await page.keyboard.press(key);
      await shows(page, next);
    }
    await page.keyboard.press("1");
    await page.getByText("Every example has a label").waitFor();
    assert.deepEqual(await answers("loop@1"), ["gear", markup, "none"]);
  });

  test("a text is labelled without JavaScript", async (t) => {
    await ask({ name: "loop@2", dataset: "pool", classes, examples: [markup] });
    const page = await open(t, browser, `${cluster.url}/labels/parts/loop@2`, { javaScriptEnabled: false });
    await page.getByText("a loose gear").waitFor();
    await page.getByRole("button", { name: markup }).click();
    await page.getByText("Every example has a label").waitFor();
    assert.deepEqual(await answers("loop@2"), [markup]);
  });

  test("a queue shows the newest request first, and leads through all of them", async (t) => {
    await ask({ name: "older", dataset: "pool", version: 1, classes, examples: ["photo-0"] });
    await ask({ name: "newer", dataset: "pool", version: 1, classes, examples: ["photo-1"] });
    const page = await open(t, browser, `${cluster.url}/attention`);
    await page.locator("a[href*='labels/parts/pool@queue']").first().click();
    await shows(page, "photo-1@pool@1");
    await until("the image is drawn", () => page.locator("#picture").evaluate((image) => image.naturalWidth > 0));
    await audit(page);

    await page.keyboard.press("1");
    await shows(page, "photo-0@pool@1");
    await page.keyboard.press("0");
    await page.getByText("The queue is empty").waitFor();
    assert.deepEqual(await answers("pool@queue"), ["gear", "none"]);
  });

  test("a request without images says how to answer by CSV", async (t) => {
    await ask({ name: "loop@3", classes, examples: ["elsewhere.png"] });
    const page = await open(t, browser, `${cluster.url}/labels/parts/loop@3`);
    await page.getByText("hone label export").waitFor();
    await audit(page);
  });
});
