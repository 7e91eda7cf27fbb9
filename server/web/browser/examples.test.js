// Datasets' samples, models and their comparison, on one server with an experiment whose models were tested on imported images.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, fixtures, until } from "./cluster.js";

const level = `<script>alert(1)</script> & "it's"`;
const markup = "<img src=x onerror=alert(2)>";
const png = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==", "base64");
const numbers = (n) => Array.from({ length: n }, (_, i) => i);

// Of 130 photos, the first 70 are gears. The control fails photos 0 to 29, and the other model 25 to 29, 70 and 71.
const photos = numbers(130);
const failures = { "e.control@1": numbers(30), "e.hone@1": [25, 26, 27, 28, 29, 70, 71] };

describe("examples and models", () => {
  let cluster, browser;
  function file(name, content) {
    writeFileSync(join(cluster.dir, name), content);
    return name;
  }
  const lines = (name, rows) => file(name, rows.map((row) => JSON.stringify(row)).join("\n"));
  const push = (model, set, rows) =>
    cluster.hone(
      "outcomes",
      "push",
      lines("outcomes.jsonl", rows),
      "--space",
      "odd",
      "--model",
      model,
      ...(set ? ["--eval-set", set] : []),
    );
  const importInto = (name, rows, ...flags) =>
    cluster.hone("import", lines(`${name}.jsonl`, rows), "--space", "odd", "--name", name, ...flags);
  const visit = (t, path) => open(t, browser, cluster.url + path);
  const names = (page, within = "#tiles") => page.locator(`${within} a`).evaluateAll((tiles) => tiles.map((tile) => tile.title));
  const named = (...list) => list.map((i) => `photo-${i}`);
  const shows = (page, wanted) => until(`the grid shows ${wanted}`, async () => (await names(page)).join() === wanted.join());
  const drawn = (image) => until("an image is drawn", () => image.evaluate((element) => element.naturalWidth > 0));

  before(async () => {
    const gate = [`"${process.execPath}"`, `"${join(fixtures, "gate.js")}"`, btoa("no")].join(" ");
    [cluster, browser] = await Promise.all([Cluster.start({ flags: ["--gate-cmd", `picky=${gate}`] }), launch()]);
    cluster.work("gpu-1", { environment: { MILLIS: 1 } });
    const factors = [
      { name: "part", levels: ["gear", level] },
      { name: "age", levels: ["new", "worn"] }, // also the name of a column of the view examined
    ];
    await cluster.put("space", { name: "odd", factors });
    const row = (i) => ({ example: `photo-${i}`, part: i < 70 ? "gear" : level, age: i % 2 ? "worn" : "new" });
    await importInto(
      "photos",
      photos.map((i) => ({ ...row(i), file: file(`${i}.png`, Buffer.concat([png, Buffer.from(`${i}`)])) })),
    );
    await importInto("notes", [{ ...row(0), file: file("note.txt", markup) }], "--split", "train");
    await importInto("patients", [{ ...row(0), file: file("patient.txt", "a secret") }], "--protected");
    for (const [model, failed] of Object.entries(failures)) {
      const [name] = model.split("@");
      const learn_from = [{ model_line: name, eval_set: "photos" }];
      await cluster.run(name, { space: "odd", samples: 40, rounds: 2, gates: ["picky"], max_attempts: 8, learn_from });
      await until(`${name} has a version`, () => cluster.get(`/v1/datasets/${name}/1`));
      await push(
        model,
        "photos@1",
        photos.map((i) => ({ example: `photo-${i}`, correct: !failed.includes(i), loss: i / 100 })),
      );
      await cluster.hone("model", "trained-on", model, `${name}@1`);
      await cluster.hone("model", "seal", model, "--rows", `${photos.length}`);
      await until(`${name} is done`, () => cluster.get(`/v1/datasets/${name}/2`));
    }
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("a dataset's page shows its images in pages, filtered by level, and each image has every model's result", async (t) => {
    const page = await visit(t, "/datasets");
    await page.getByRole("link", { name: "photos@1" }).click();
    await shows(page, named(...numbers(60)));
    await drawn(page.locator("#tiles img").first());
    await page.locator("#evaluated", { hasText: "e.hone@1" }).waitFor();
    await page.getByRole("link", { name: "Next" }).click();
    await page.getByText("61–120 of 130").waitFor();
    await page.waitForLoadState(); // the page's script applies the filter
    await page.getByLabel("part").selectOption(level);
    await shows(page, named(...photos.slice(70)));
    await audit(page);

    await page.getByTitle("photo-70").click();
    await drawn(page.locator("#picture"));
    await page.locator("#outcomes tr", { hasText: /e\.hone@1\s*wrong/ }).waitFor();
    await page.locator("#outcomes tr", { hasText: /e\.control@1\s*right/ }).waitFor();
    await page.locator("#scenario", { hasText: level }).waitFor();
    await audit(page);
  });

  test("the campaign, its experiment and its model give the same figures, and list the fixed and broken examples", async (t) => {
    const page = await visit(t, "/campaigns/e.hone");
    const verdict = page.locator("#comparison .verdict").getByRole("link").first();
    const figures = (await verdict.innerText()).match(/\+17\.7 points on 130 /)[0];
    await verdict.click();
    await page.locator("#method", { hasText: figures }).waitFor();
    await drawn(page.locator("#pictures img").first());
    await audit(page);

    await page.goto(`${cluster.url}/models/e.hone@1?vs=e.control@1`);
    await page.locator("#summary", { hasText: figures }).waitFor();
    await page.getByRole("link", { name: "Broken 2" }).click();
    await shows(page, named(71, 70));
    await page.getByRole("link", { name: "Fixed 25" }).click();
    await shows(page, named(...numbers(25).reverse()));
    await drawn(page.locator("#tiles img").first());
    await page.locator("#slices tr", { hasText: /part=gear\s*higher/ }).waitFor();
    await audit(page);
    await page.getByRole("link", { name: "age=worn" }).click();
    await shows(page, named(23, 21, 19, 17, 15, 13, 11, 9, 7, 5, 3, 1));
  });

  test("the list of models links to training data, failures and experiments", async (t) => {
    const page = await visit(t, "/models");
    const row = page.locator("tr", { hasText: "on photos" }).filter({ hasText: "e.hone@1" });
    assert.match(await row.locator("td a").first().getAttribute("href"), /datasets\/e\.hone\/1$/);
    assert.match(await page.locator("#experiments a").getAttribute("href"), /models\/e\.hone@1\?vs=e\.control%401$/);
    await audit(page);
    await row.getByRole("link", { name: /^9\d/ }).click();
    await shows(page, named(71, 70, 29, 28, 27, 26, 25));
    await page.waitForLoadState(); // the page's script applies the filter
    await page.getByLabel("order").selectOption("loss");
    await shows(page, named(25, 26, 27, 28, 29, 70, 71));
    await page.getByLabel("Compare with").selectOption("e.control@1");
    await page.getByRole("link", { name: "Fixed 25" }).waitFor();
  });

  test("a slice shows real failures beside the samples of the first and the latest round", async (t) => {
    const page = await visit(t, "/models/e.hone@1");
    await page.locator("#slices tr", { hasText: "part=gear" }).getByRole("link", { name: "beside synthetic" }).click();
    await until("real failures are shown", async () => (await names(page, "#tiles-failed")).join() === named(29, 28, 27, 26, 25).join());
    for (const round of [1, 2]) {
      await drawn(page.locator(`#tiles-${round} img`).first());
      for (const text of await page.locator(`#tiles-${round} img`).evaluateAll((all) => all.map((image) => image.alt)))
        assert.match(text, new RegExp(`r${round}-t`));
    }
    await audit(page);
  });

  test("generated samples are sorted by a gate's score or by a model's, and a version has only its own", async (t) => {
    const page = await visit(t, "/datasets/e.hone/1");
    await page.getByRole("heading", { name: "20 samples" }).waitFor();
    await page.getByLabel("order").selectOption("-gate:picky.count");
    await page.locator(".result", { hasText: "picky.count" }).first().waitFor();
    const counts = (await page.locator(".result").allInnerTexts()).map((text) => Number(text.split(" ")[1]));
    assert.deepEqual(
      counts,
      counts.toSorted((a, b) => b - a),
    );
    assert.equal(new Set(counts).size, 20);

    const sample = (await page.locator("#tiles a").last().getAttribute("href")).split("/").at(-1);
    await cluster.hone(
      "outcomes",
      "push",
      lines("scores.jsonl", [{ sample, score: 7 }]),
      "--space",
      "odd",
      "--model",
      "scorer@1",
      "--score",
      "score",
    );
    await page.goto(`${cluster.url}/campaigns/e.hone/samples`);
    await page.getByRole("link", { name: "Sort the dataset by score" }).click();
    await page.locator("#tiles li:first-child", { hasText: "score 7" }).click();
    await page.getByRole("link", { name: "Lineage" }).click();
    await page.locator("#lineage", { hasText: "scorer@1: 7" }).waitFor();

    await page.goto(`${cluster.url}/models/scorer@1`);
    await page.getByText("scorer@1 has no outcomes.").waitFor();
  });

  test("text stays text, a mixture shows its samples, and a protected dataset shows none", async (t) => {
    const page = await visit(t, "/datasets/notes/1");
    assert.equal(await page.locator(".excerpt").innerText(), markup);
    await cluster.hone("dataset", "publish", "both", "--from", "e.hone@1", "--from", "notes");
    await page.goto(`${cluster.url}/datasets/both/1`);
    assert.equal(await page.locator("#tiles li").count(), 21);
    await drawn(page.locator("#tiles img").first());
    await cluster.hone(
      "sample",
      "withdraw",
      (await page.locator("#tiles a").first().getAttribute("href")).split("/").at(-1),
      "--reason",
      "bad",
    );
    await page.reload();
    await page.locator("#tiles li:first-child", { hasText: "withdrawn or erased" }).waitFor();

    await page.goto(`${cluster.url}/datasets/patients/1`);
    await page.getByText("This dataset is protected").waitFor();
    assert.equal(await page.locator("#tiles").count(), 0);
    const digest = (await (await fetch(`${cluster.url}/v1/datasets/patients/1/manifest`)).text()).match(/"digest":"([^"]+)"/)[1];
    assert.equal((await page.goto(`${cluster.url}/examples/odd/${digest}`)).status(), 404);
  });

  test("a slice searches a model's sets for failures, unless the address names one", async (t) => {
    const rows = (n, correct) => numbers(n).map((i) => ({ example: `photo-${i}`, part: "gear", correct }));
    await push("twice@1", "easy", rows(40, true));
    await push("twice@1", "hard", rows(3, false));
    const slice = "/campaigns/e.hone/slice?where=part=gear&model=twice@1";
    const page = await visit(t, slice);
    await page.locator("#failures", { hasText: /twice@1 fails on 3 real examples in the set hard/ }).waitFor();
    await page.goto(`${cluster.url}${slice}&set=easy`);
    await page.locator("#failures", { hasText: /twice@1 has outcomes in easy.*No failures/s }).waitFor();
    await audit(page);
  });

  test("examples without files show their names, and an image with several objects appears once", async (t) => {
    const objects = [true, false, false].map((correct, i) => ({ example: markup, object: `${i}`, correct, uri: "javascript:alert(3)" }));
    await push("detector@1", "", [...objects, { example: "clear", correct: true }]);
    const page = await visit(t, "/models/detector@1?result=wrong");
    assert.equal(await page.locator("#tiles li").innerText(), `${markup}\njavascript:alert(3)\n${markup}\n2 of 3 wrong`);
    assert.equal(await page.locator("#tiles [href]").count(), 0);
    await page.getByText("Hone does not have the files").waitFor();
    await audit(page);
    for (const [query, text] of Object.entries({
      "vs=e.hone@1": "no evaluation set in common",
      "vs=nobody@1": 'no model version "nobody@1"',
      "set=it's": "has no results on the set it's",
      "result=fixed": "with a second model",
      "sort=size": "cannot be sorted by",
      "where=colour=red": 'no factor "colour"',
      "offset=999": "No example matches",
      "where=age=worn": "says nothing about the model",
    })) {
      await page.goto(`${cluster.url}/models/detector@1?${query}`);
      await page.getByText(text).waitFor();
    }
  });

  test("of two versions of a set, the latest that both models have counts; the list and the page agree; tasks can be chosen", async (t) => {
    const metrics = (name) => ({ name, metrics: [{ name: `${name}_error`, better: "lower" }] });
    const space = (edges) =>
      cluster.put("space", { name: "sized", factors: [{ name: "size", edges }], tasks: [metrics("find"), metrics("count")] });
    const post = (model, set, task, rows) =>
      cluster.hone("outcomes", "push", lines("sized.jsonl", rows), "--space", "sized", "--model", model, "--eval-set", set, "--task", task);
    const rows = (right, n = 40) => numbers(n).map((i) => ({ example: `x${i}`, size: i, correct: i < right }));
    await space([0, 20, 40]);
    await post("old@1", "field@9", "find", rows(20));
    await post("old@1", "field@10", "find", rows(0));
    await post("new@1", "field@9", "find", rows(0, 10)); // posted again below
    await post("new@1", "field@9", "find", rows(30));
    const page = await visit(t, "/models/new@1?vs=old@1");
    await page.locator("#summary", { hasText: /62\.5 %, old@1 50\.0 %.*"field@9".*not sealed/s }).waitFor();
    await page.goto(`${cluster.url}/models/old@1`);
    assert.equal(await page.locator("#choose-set").inputValue(), "field@10");
    await page.goto(`${cluster.url}/models?q=new`);
    await page.locator("#model-rows", { hasText: "62.5% real, on field@9" }).waitFor();

    await post("old@1", "field@9", "count", rows(4));
    await space([0, 5, 100]);
    await page.goto(`${cluster.url}/models/old@1?set=field@9`);
    await page.getByLabel("Task").selectOption("count");
    await page.locator("#summary", { hasText: "10.0% on 40 examples" }).waitFor();
    await page.getByLabel("size").selectOption("[0,5)"); // the outcomes were posted with other bins
    await page.getByRole("link", { name: "All 5" }).waitFor();
    await page.getByRole("link", { name: "Wrong 1", exact: true }).waitFor();
  });

  test("an erased example is on no page that is opened afterwards", async (t) => {
    const page = await visit(t, "/models/e.hone@1?result=wrong");
    const example = new URL(await page.getByTitle("photo-71").getAttribute("href"), page.url()).href;
    assert.equal((await page.goto(example)).status(), 200);
    await page.goto(`${cluster.url}/models`); // the example's page would reload itself
    await cluster.hone("sample", "erase", example.split("/").at(-1), "--reason", "a request", "--yes");
    assert.equal((await page.goto(example)).status(), 404);
    await page.goto(`${cluster.url}/models/e.hone@1?result=wrong`);
    assert.deepEqual(await names(page), named(70, 29, 28, 27, 26, 25));
    await page.locator("#summary", { hasText: "on 129 examples" }).waitFor();
    await page.goto(`${cluster.url}/datasets/photos/1`);
    await page.getByRole("heading", { name: "129 samples" }).waitFor();
  });
});
