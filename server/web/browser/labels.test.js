// Answering a label request with the keyboard, on a phone, beside another person, and without JavaScript.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { png as encode } from "./fixtures/png.js";

const markup = `<img src=x onerror=alert(1)> & "it's"`;
const png = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==", "base64");
const classes = ["gear", markup];
const phone = { viewport: { width: 390, height: 660 }, hasTouch: true, isMobile: true };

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
  // pool imports images as a new version of a dataset, and returns their names.
  async function pool(dataset, count, image = png) {
    const rows = Array.from({ length: count }, (_, i) => ({
      example: `${dataset}/part-${i}`,
      file: file(`${dataset}-${i}.${image[0] === 0xff ? "jpg" : "png"}`, Buffer.concat([image, Buffer.from(crypto.randomUUID())])),
    }));
    const table = file(`${dataset}.jsonl`, rows.map((row) => JSON.stringify(row)).join("\n"));
    await cluster.hone("import", table, "--space", "parts", "--name", dataset);
    return rows.map((row) => row.example);
  }
  // queue asks for the labels of a new pool, and returns the path of its queue.
  async function queue(dataset, count, question = {}, image = png) {
    await ask({ name: `${dataset}-1`, dataset, version: 1, classes, examples: await pool(dataset, count, image), ...question });
    return `/labels/parts/${dataset}@queue`;
  }

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start({ nodes: 2 }), launch()]);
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
    const page = await open(t, browser, `${cluster.url}/review`);
    assert.match(await page.locator("#label-rows").innerText(), /^pool@queue\s+space parts\s.+\s2\s+0\s+Label\s+loop@2\s/);
    await audit(page);
    await page.getByRole("link", { name: "Label pool@queue" }).click();
    await shows(page, "photo-1");
    await until("the image is drawn", () => page.locator("#picture").evaluate((image) => image.naturalWidth > 0));
    await audit(page);

    await page.keyboard.press("1");
    await shows(page, "photo-0");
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
    assert.equal(await page.locator("main form[method=post]").count(), 0);
    await audit(page);

    await page.getByRole("link", { name: "Wrong 1" }).click();
    await page.getByText("1 found · 1 missed · 1 false").click();
    await shows(page, "photo-0");
    await page.locator(".overlay .missed").waitFor();
    assert.deepEqual(await page.locator(".overlay text").allTextContents(), ["gear", "missed gear", `false ${markup}`]);
    assert.match(await page.locator("#boxes").innerText(), /Started from\s+the prediction of m@1/);
    await audit(page);
  });

  test("a correction finds its photograph after a skip and after the queue has grown", async (t) => {
    const page = await open(t, browser, cluster.url + (await queue("growing", 3)));
    await shows(page, "growing/part-0");
    await page.keyboard.press("1");
    await shows(page, "growing/part-1");
    assert.match(await page.locator("#last").innerText(), /Recorded gear for part-0/);
    await page.keyboard.press("j");
    await shows(page, "growing/part-2");

    await ask({ name: "growing-2", dataset: "growing", version: 2, classes, examples: (await pool("growing", 5)).slice(3) });
    await page.keyboard.press("u");
    await shows(page, "growing/part-0");
    assert.doesNotMatch(page.url(), /part-0/);
    await page.keyboard.press("0");
    await shows(page, "growing/part-2");
    assert.deepEqual(await answers("growing-1"), ["none", undefined, undefined]);
  });

  test("two people get different photographs through different nodes, and replace an answer only deliberately", async (t) => {
    const path = await queue("shared", 2);
    const ann = await open(t, browser, cluster.nodes[0].url + path);
    const bob = await open(t, browser, cluster.nodes[1].url + path);
    await shows(ann, "shared/part-0");
    await shows(bob, "shared/part-1");

    await ann.keyboard.press("1");
    await shows(ann, "shared/part-1");
    await ann.getByText("another person may be labelling it").waitFor();
    await bob.keyboard.press("1");
    await bob.getByText("The queue is empty").waitFor();
    await ann.keyboard.press("0");
    await ann.getByText("Your answer none of these was not recorded. The answer gear stands").waitFor();
    assert.equal(await ann.locator("#label button[data-key]").count(), 0);
    assert.deepEqual(await answers("shared-1"), ["gear", "gear"]);
    await audit(ann);

    await ann.getByRole("button", { name: "Replace it with none of these" }).click();
    await ann.getByText("The queue is empty").waitFor();
    assert.deepEqual(await answers("shared-1"), ["gear", "none"]);
  });

  test("one person who opens a queue again keeps the photograph, and a skip of the last one leads to the list", async (t) => {
    const path = await queue("a-camera-with-a-very-long-name-at-the-gate", 1);
    const page = await open(t, browser, cluster.url + path, phone);
    await page.goto(cluster.url + path);
    await page.locator("#picture").waitFor();
    assert.equal(await page.locator("#shared").count(), 0);
    const [left, skip] = await Promise.all(["#left", "#next"].map((id) => page.locator(id).boundingBox()));
    assert.ok(left.x + left.width <= skip.x, "a phone shows the whole count");

    await page.locator("#next").click();
    await page.getByRole("link", { name: "Start labelling" }).waitFor();
  });

  test("the second click of a double click does not label the next photograph", async (t) => {
    const page = await open(t, browser, cluster.url + (await queue("double", 2)));
    await shows(page, "double/part-0");
    await page.getByRole("button", { name: "gear" }).click();
    await shows(page, "double/part-1");

    await page.getByRole("button", { name: "gear" }).hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await page.keyboard.press("0");
    await page.getByText("The queue is empty").waitFor();
    assert.deepEqual(await answers("double-1"), ["gear", "none"]);
  });

  test("with many classes, each key records the class that shows it, and a class can be typed", async (t) => {
    const many = Array.from({ length: 40 }, (_, i) => `class ${i}`);
    const page = await open(t, browser, cluster.url + (await queue("many", 3, { classes: many })));
    await shows(page, "many/part-0");
    const shown = await page.locator("#label [data-key=p]").getAttribute("value");
    await page.keyboard.press("p");
    await shows(page, "many/part-1");
    await page.locator("#zoom:not(:empty)").waitFor();
    await page.keyboard.type("/s 39\n");
    await shows(page, "many/part-2");
    assert.deepEqual(await answers("many-1"), [shown, "class 39", undefined]);
  });

  test("an answer of an expired request is found by its name and class, and corrected", async (t) => {
    const predictions = { "old/part-1": { model: "m@1", class: "gear" }, "old/part-2": { model: "m@1", class: "gear" } };
    const path = await queue("old", 3, { expires_in: "1s", predictions });
    const label = (i, name) => ({ example: `old/part-${i}@old@1`, class: name });
    await post("labels", { author: "ann", labels: [label(0, "gear"), label(1, markup), label(2, "gear")] });
    await until("the request has expired", async () => !(await cluster.get("/v1/spaces/parts/label-requests/old@queue/examples")).total);

    const page = await open(t, browser, `${cluster.url}${path}?list=wrong`);
    assert.equal(await page.locator(".tiles").innerText(), `label ${markup}\npredicted gear\npart-1\nold/`);
    await audit(page);
    await page.getByRole("link", { name: "Answered 3" }).click();
    await page.waitForURL(/answered/);
    await page.getByRole("combobox").selectOption("gear");
    await until("two answers are left", async () => (await page.locator(".tiles li").count()) === 2);
    await page.getByRole("searchbox").fill("PART-2");
    await until("one answer is left", async () => (await page.locator(".tiles li").count()) === 1);
    await page.locator(".tiles a").click();
    await shows(page, "old/part-2");
    assert.match(await page.locator("#current").innerText(), /^Labelled gear by ann (?!.*predicted)/);
    await page.keyboard.press("0");
    await page.getByText("Recorded none of these for part-2").waitFor();
    assert.deepEqual(await answers("old-1"), ["gear", markup, "none"]);
  });

  test("a large photograph fills the window, zooms to its own pixels, and leaves a phone's buttons in view", async (t) => {
    const many = Array.from({ length: 24 }, (_, i) => `class ${i}`);
    const path = await queue("large", 2, { classes: many }, encode(Buffer.alloc(4001 * 3000), 4000, 8, 0, 3000));
    const page = await open(t, browser, cluster.url + path);
    const canvas = (where = page) => where.locator("#canvas").boundingBox();
    const zoom = (where = page) => where.locator("#zoom:not(:empty)").innerText();
    await zoom();
    assert.ok((await canvas()).height > 600);
    await until("the next photograph is loaded", () => page.locator("#preloaded img").evaluate((image) => image.naturalWidth > 0));

    for (const key of "+++") await page.keyboard.press(key);
    assert.equal(await zoom(), "100%");
    await until("all pixels are shown", () => page.locator("#all-pixels").evaluate((image) => image.naturalWidth === 4000));
    const before = await canvas();
    await page.keyboard.press("ArrowDown");
    await page.mouse.move(400, 400);
    await page.mouse.down();
    await page.mouse.move(500, 400);
    await page.mouse.up();
    const panned = await canvas();
    assert.ok(panned.y < before.y && Math.round(panned.x - before.x) === 100, JSON.stringify([before, panned]));

    const small = await open(t, browser, page.url(), phone);
    const fitted = await zoom(small);
    const bottoms = await small.locator("#label button").evaluateAll((all) => all.map((b) => b.getBoundingClientRect().bottom));
    assert.ok(Math.max(...bottoms) <= phone.viewport.height && (await canvas(small)).height > 200, `${bottoms}`);
    const touch = await small.context().newCDPSession(small);
    const fingers = (gap) => [195 - gap, 195 + gap].map((x, id) => ({ x, y: 160, id }));
    await touch.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: fingers(20) });
    await touch.send("Input.dispatchTouchEvent", { type: "touchMove", touchPoints: fingers(80) });
    await until("the pinch has zoomed", async () => Number.parseInt(await zoom(small), 10) > 3 * Number.parseInt(fitted, 10));
  });

  test("a JPEG is shown as it is stored", async (t) => {
    const page = await open(t, browser, `${cluster.url}/review`);
    const jpeg = await page.screenshot({ type: "jpeg" });
    await page.goto(cluster.url + (await queue("stored", 1, {}, jpeg)));
    const response = await fetch(await page.locator("#picture").evaluate((image) => image.src));
    assert.ok(Buffer.from(await response.arrayBuffer()).includes(jpeg));
  });

  test("a request without images says how to answer by CSV", async (t) => {
    await ask({ name: "loop@3", classes, examples: ["elsewhere.png"] });
    const page = await open(t, browser, `${cluster.url}/labels/parts/loop@3`);
    await page.getByText("hone label export").waitFor();
    await audit(page);
  });
});
