// The images of an experiment's page and report, for a project with every kind of label, and a camera that halves the object's size.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, fixtures, until } from "./cluster.js";
import { png } from "./fixtures/png.js";

const space = {
  name: "parts",
  factors: [
    { name: "light", levels: ["low", "day"] },
    { name: "camera_zoom", camera: "zoom", range: [0.5, 0.501] },
    { name: "camera_noise", camera: "noise", range: [0.01, 0.03] },
  ],
};
const settings = {
  generator: `MILLIS=0 "${process.execPath}" "${join(fixtures, "generator.js")}" labelled`,
  train: "test -d {data} && printf 'example,correct\\na,1\\nb,0\\n' > {results}/outcomes.csv",
  format: "files",
  ground_truth: { "held-out": "test" },
  labels: "own",
};

// writePhotographs writes three images of noise, each with a box of half its size.
function writePhotographs(project, folder) {
  const write = (name, content) => writeFileSync(join(project, folder, name), content);
  mkdirSync(join(project, folder));
  write("classes.txt", "<b>nut");
  for (const name of ["a", "b", "c"]) {
    const noise = createHash("shake256", { outputLength: 33 * 16 }).update(folder + name);
    const rows = noise.digest().map((value, i) => (i % 33 ? value : 0)); // a row begins with its filter
    write(`${name}.png`, png(rows, 32, 8, 0, 16));
    write(`${name}.txt`, "0 .5 .5 .5 .5");
  }
}

// assertBox checks that a figure's box is centred on its image, and has a share of the image's width.
async function assertBox(figure, share) {
  const frame = await figure.locator("img").boundingBox();
  const box = await figure.locator(".box").evaluate((path) => path.getBoundingClientRect().toJSON());
  const imageWidth = Math.min(frame.width, 2 * frame.height);
  const isNear = (a, b) => Math.abs(a - b) < imageWidth / 32;

  assert.ok(isNear(box.width, share * imageWidth), `the box has ${box.width} of ${imageWidth} pixels`);
  assert.ok(isNear(box.x + box.width / 2, frame.x + frame.width / 2));
  assert.ok(isNear(box.y + box.height / 2, frame.y + frame.height / 2));
}

async function enlargeLast(page) {
  await page.locator("#pictures .sample-cell > button").last().click();
  return page.locator(":popover-open");
}

describe("an experiment's images", () => {
  let cluster, browser, url;
  const places = {
    page: () => `${url}/experiments/parts?wait=1`,
    report: () => `file://${join(cluster.dir, "task/report.html")}`,
  };

  before(async () => {
    cluster = new Cluster();
    browser = await launch();
    const write = (name, document) => writeFileSync(join(cluster.dir, "task", name), JSON.stringify(document));
    mkdirSync(join(cluster.dir, "task"));
    write("space.yaml", space);
    write("campaign.yaml", { name: "parts", space: "parts", generator: "parts", samples: 16, rounds: 1 });
    write("hone.yaml", settings);
    for (const folder of ["test", "own"]) writePhotographs(join(cluster.dir, "task"), folder);

    const run = cluster.spawn(["run", "task", "--keep", "--listen", "127.0.0.1:0"]);
    [, url] = await run.prints(/stays at (http:\/\/[^/]+)/, 200_000);
    cluster.environment.HONE_SERVER = url;
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  for (const [place, address] of Object.entries(places)) {
    for (const [width, leastWidth] of [
      [1280, 250],
      [400, 150],
    ]) {
      test(`the ${place} draws the labels, and opens the render before the camera, at ${width} pixels`, async (t) => {
        const page = await open(t, browser, address(), { viewport: { width, height: 800 } });
        const cell = page.locator("#pictures .sample-cell").last();

        assert.ok((await cell.boundingBox()).width >= leastWidth);
        await assertBox(cell.locator(".final"), 1 / 4);
        assert.equal(await cell.locator(".final .overlay text").textContent(), "<b>nut");
        assert.equal(await cell.locator(".final .overlay circle").textContent(), "centre");
        assert.match(await cell.locator(".final .overlay image").getAttribute("href"), /^data:image\/png/);
        assert.equal(await cell.locator(".sample-label").innerText(), "<i>M6</i>");

        const viewer = await enlargeLast(page);

        await assertBox(viewer.locator(".final"), 1 / 4);
        await assertBox(viewer.locator(".render"), 1 / 2);
        assert.match(await viewer.innerText(), /light\s+(low|day)/);
        assert.match(await viewer.innerText(), /Sensor noise\s+\d\.\d\d % of white/);
      });
    }
  }

  test("the page draws the real labels, and steps through them with buttons and arrow keys", async (t) => {
    const page = await open(t, browser, places.page());
    const gallery = (title) => page.locator(`h3:has-text("${title}") + .sample-grid`);
    const viewer = page.locator(":popover-open");
    const shows = (name) => viewer.getByRole("group", { name }).waitFor();
    await assertBox(gallery("Real training images").locator(".final").first(), 1 / 2);

    await gallery("Real evaluation images").getByLabel("Enlarge: a.png").click();
    await assertBox(viewer.locator(".final"), 1 / 2);
    await viewer.getByLabel("Show labels").uncheck();

    await viewer.getByRole("button", { name: "Next" }).click();
    await shows("b.png, 2 of 3");
    assert.equal(await viewer.locator(".overlay").isVisible(), false);
    for (const [key, name] of Object.entries({ Enter: "c.png", ArrowRight: "a.png", ArrowLeft: "c.png" })) {
      await page.keyboard.press(key);
      await shows(name);
    }

    await page.keyboard.press("Escape");
    assert.equal(await viewer.count(), 0);
    assert.equal(await page.locator(":focus").getAttribute("aria-label"), "Enlarge: c.png");
  });

  test("the report shows no real image", async (t) => {
    const page = await open(t, browser, places.report());
    await page.locator("#pictures .sample-cell").last().waitFor();
    assert.equal(await page.locator('h3:has-text("Real")').count(), 0);
  });

  test("the server stores the evaluated test images, and no other real image", async () => {
    const imported = await cluster.hone("sql", "--output", "json", "SELECT dataset, samples FROM datasets WHERE campaign IS NULL");
    assert.deepEqual(JSON.parse(imported), [{ dataset: "parts.held-out.test-images", samples: 2 }]);
  });

  test("the unused sample of labels-alone is not shown as training data", async (t) => {
    const page = await open(t, browser, places.page());
    await page.locator("#arms tr", { hasText: "real labels only" }).getByRole("link", { name: "parts.labels-alone" }).click();
    await page.locator("#unused").waitFor();
    assert.doesNotMatch(await page.locator("#totals").innerText(), /Samples/);
    assert.equal(await page.locator("#coverage").count(), 0);
  });

  test("an enlarged image can hide its labels, closes with Escape, and leads to its lineage", async (t) => {
    const page = await open(t, browser, places.page());
    const viewer = await enlargeLast(page);
    await audit(page);

    await viewer.getByLabel("Show labels").uncheck();
    assert.equal(await viewer.locator(".final .overlay").isVisible(), false);

    await page.keyboard.press("Escape");
    assert.equal(await viewer.count(), 0);

    await enlargeLast(page);
    await viewer.getByRole("link").click();
    await page.getByRole("heading", { name: "Lineage" }).waitFor();
  });

  test("the filters of the camera are folded unless one is in use", async (t) => {
    const page = await open(t, browser, `${url}/campaigns/parts.hone/samples?wait=1`);
    const noise = page.getByLabel("Camera: Sensor noise");
    assert.equal(await page.getByRole("combobox", { name: "light" }).isVisible(), true);
    assert.equal(await noise.isVisible(), false);

    await page.getByText("2 more factors").click();
    await noise.selectOption({ index: 1 });
    await page.waitForURL(/camera_noise/);
    await page.reload();

    assert.equal(await noise.isVisible(), true);
    await audit(page);
  });

  test("an experiment shows its labelled samples before any model is trained", async (t) => {
    const campaign = { name: "early", space: "parts", policy: "uniform", generator: "parts", samples: 4, rounds: 1 };
    writeFileSync(join(cluster.dir, "early.yaml"), JSON.stringify(campaign));
    await cluster.hone("experiment", "create", "early.yaml", "--arm", "other=hone");

    const page = await open(t, browser, `${url}/experiments/early`);

    await page.getByText("No verdict yet").waitFor();
    await page.locator("#pictures .final .box").nth(3).waitFor();
  });

  test("an erased sample leaves the page, with its render", async (t) => {
    const page = await open(t, browser, places.page());
    const inLowLight = page.locator(".sample-cell", { has: page.locator("dd", { hasText: "low" }) });
    const render = await inLowLight.first().locator(".render img").getAttribute("src");

    await cluster.hone("sample", "erase", "--space", "parts", "--where", "light = 'low'", "--reason", "test", "--yes");
    await until("the page shows only other samples", async () => {
      await page.reload();
      const sources = await page.locator(".render img").evaluateAll((images) => images.map((image) => image.src));
      return sources.length > 0 && !sources.includes(render);
    });
  });
});
