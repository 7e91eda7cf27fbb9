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
  const ask = (request) => post("label-requests", request);
  async function post(route, request) {
    const response = await fetch(`${cluster.url}/v1/spaces/parts/${route}`, {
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

  test("a queue for boxes offers no class, and compares the answers of expired requests with their predictions", async (t) => {
    await cluster.hone("import", "pool.jsonl", "--space", "parts", "--name", "camera");
    const boxes = [
      { class: "gear", box: [0, 0, 0.4, 0.4], score: 0.9 },
      { class: markup, box: [0.5, 0, 0.4, 0.4], score: 0.6 },
    ];
    const question = { dataset: "camera", version: 1, classes, boxes: true };
    const predictions = { "photo-0.png": { model: "m@1", boxes }, "photo-1": { model: "m@2", boxes } };
    await ask({ ...question, predictions, name: "expired", examples: ["photo-0"], expires_in: "1s" });
    await ask({ ...question, predictions, name: "today", examples: ["photo-1"] });
    const annotation = [boxes[0], { class: "gear", box: [0.5, 0.5, 0.4, 0.4] }];
    await post("labels", { author: "ann", labels: [{ example: "photo-0@camera@1", annotation, started_from: "m@1" }] });
    const queue = "/v1/spaces/parts/label-requests/camera@queue/examples";
    await until("the first request has expired", async () => (await cluster.get(queue)).total === 1);

    const page = await open(t, browser, `${cluster.url}/labels/parts/camera@queue`);
    await page.getByText("label_studio").waitFor();
    await page.locator(".overlay .predicted").nth(1).waitFor();
    assert.equal(await page.locator("main form").count(), 0);
    await audit(page);

    await page.getByRole("link", { name: "Answered" }).click();
    await page.getByText("1 found · 1 missed · 1 false").click();
    await shows(page, "photo-0");
    await page.locator(".overlay .missed").waitFor();
    assert.deepEqual(await page.locator(".overlay text").allTextContents(), ["gear", "missed gear", `false ${markup}`]);
    assert.match(await page.locator("#boxes").innerText(), /Started from\s+the prediction of m@1/);
    await audit(page);
  });

  test("a request without images says how to answer by CSV", async (t) => {
    await ask({ name: "loop@3", classes, examples: ["elsewhere.png"] });
    const page = await open(t, browser, `${cluster.url}/labels/parts/loop@3`);
    await page.getByText("hone label export").waitFor();
    await audit(page);
  });
});
