// Takes screenshots of real runs: screenshots.js [SCENE...] [DIRECTORY/]. It writes the pictures of the README and docs/, which
// needs pngquant. Given a directory, it writes every view into that instead, in both themes and at 400 px. The default is all scenes.
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { launch } from "./browser.js";
import { Cluster, fixtures, until } from "./cluster.js";
import { drawPart, side } from "./fixtures/parts.js";
import { png } from "./fixtures/png.js";
import { drawLoop } from "./loop_picture.js";

const query = `SELECT part, light, count(*) AS examples, avg(correct::int) AS accuracy
FROM parts.outcomes
WHERE model_version = 'belt.2'
GROUP BY ALL
ORDER BY accuracy`;

// A scene starts a cluster. Its views are paths by name, or functions of the cluster that return a path or a URL. pictures
// are the files that the docs show, each with its view, its theme and, optionally, its width and a function that prepares the page
// and returns the part to show. TestPictures reads their names.
const scenes = {
  fleet: {
    start: fleet,
    views: {
      overview: "/",
      fleet: "/fleet",
      worker: "/fleet/gpu-03",
      datasets: "/datasets",
      versions: "/datasets/belt-baseline",
      budgets: "/budgets",
      cluster: "/cluster",
      reviews: "/review",
      login: "/login",
      problem: "/fleet/gone",
    },
    pictures: {
      "docs/images/web-fleet.png": ["fleet", "dark"],
    },
  },
  demo: {
    start: demo,
    views: {
      campaign: "/campaigns/loop",
      slice: "/campaigns/loop/slice?where=background=metal&where=light=low",
      report: (cluster) => `file://${join(cluster.dir, "demo", "report.html")}`,
    },
    pictures: {
      "docs/images/web-campaign.png": ["campaign", "light", 1360, (page) => endBelow(page, "#story")],
    },
  },
  sweep: {
    start: sweep,
    views: { sweep: "/campaigns/loop" },
    pictures: { "docs/images/web-trainings.png": ["sweep", "light", 1360, (page) => page.locator("#trainings")] },
  },
  nightly: {
    start: nightly,
    views: { loop: "/loops/parts-nightly", history: "/models/parts-nightly", models: "/models", overview: "/", refused },
    pictures: {
      "docs/images/web-loop.png": ["loop", "light", 1200, loopChart],
    },
  },
  starter: {
    start: starter,
    views: { starter: "/experiments/parts" },
    pictures: { "docs/images/web-starter.png": ["starter", "light", 1280, verdictWithSamples] },
  },
  belt: {
    start: belt,
    views: {
      samples: "/campaigns/belt/samples?where=light=day",
      decisions: "/campaigns/belt/decisions",
      mixture: "/campaigns/belt",
      failing: "/campaigns/belt/slice?where=part=washer&where=light=glare",
      review: "/campaigns/belt/review?queue=slice",
      sql: `/sql?q=${encodeURIComponent(query)}`,
    },
    pictures: {
      "docs/images/web-decisions.png": ["decisions", "light"],
      "docs/images/web-mixture.png": ["mixture", "light", 1000, (page) => page.locator("#mixture")],
    },
  },
  handwriting: {
    start: handwriting,
    views: { experiment: "/experiments/digits", digits: "/campaigns/digits.hone", fixed, labelling },
    pictures: {
      "docs/images/web-experiment.png": ["experiment", "light", 1280, verdictWithSamples],
      "docs/images/web-fixed.png": ["fixed", "light"],
      "docs/images/web-labelling.png": ["labelling", "light", 1000],
      "docs/images/loop.png": ["experiment", "light", 1000, drawLoop],
    },
  },
  camera: {
    start: camera,
    views: { camera: "/experiments/parts", filters: "/campaigns/parts.hone/samples" },
    pictures: { "docs/images/web-camera.jpg": ["camera", "light", 1100, enlargeSample] },
  },
  detection: {
    start: detection,
    views: { detection: "/experiments/objects" },
    pictures: { "docs/images/web-detection.jpg": ["detection", "light", 1280, firstRows] },
  },
};

// fleet has workers and campaigns in various states. The GPUs' readings come from fixtures/nvidia-smi.
async function fleet() {
  const cluster = await Cluster.start({ nodes: 3 });
  for (let i = 1; i <= 6; i++) {
    const [gpus, pool, price] = i < 5 ? [8, "reserved", "20"] : [4, "spot", "6"];
    const environment = { MILLIS: 380 + 25 * i, FAULTS: 0.02, HOT: i === 3 ? 5 : "" };
    cluster.work(`gpu-0${i}`, { gpus, flags: ["--pool", pool, "--price", price], environment });
  }
  await cluster.hone("budget", "set", "40", "--currency", "USD", "--per", "month");
  await cluster.hone("budget", "set", "8", "--per", "month", "--owner", "perception");
  const price = { gpu_hour: 2.5, currency: "USD" };
  const rounds = (rounds) => ({ rounds, price, learn_from: [{ model_line: "detector" }] });
  const committed = (name, least) =>
    until(`${name} has ${least} samples`, async () => (await cluster.get(`/v1/campaigns/${name}`)).committed >= least, 600_000);
  await cluster.run("belt-baseline", { samples: 600, owner: "perception", price });
  await committed("belt-baseline", 600);
  await cluster.run("gloves", { samples: 4000, owner: "safety", decide: "propose", ...rounds(4) });
  await cluster.run("gears-glare", { samples: 1800, owner: "inspection", ...rounds(3) });
  await committed("gears-glare", 600);
  await cluster.run("belt-low-light", { samples: 15_000, owner: "perception", price });
  await committed("belt-low-light", 4000);
  await cluster.hone("worker", "hold", "gpu-06", "--reason", "driver upgrade", "--author", "ops");
  return cluster;
}

// demo is hone demo after its last round.
async function demo() {
  const cluster = new Cluster();
  const process = cluster.spawn(["demo", "--data", "demo"]);
  cluster.nodes.push({ url: (await process.prints(/Hone runs on (\S+)/))[1], process });
  await until("the demo writes its report", () => existsSync(join(cluster.dir, "demo", "report.html")), 900_000);
  return cluster;
}

// sweep is the README's campaign, with twelve trials on its first round.
async function sweep() {
  const cluster = await Cluster.start();
  await cluster.hone("init", "--example", "python", "parts");
  cluster.environment.PYTHONPATH = `${resolve("python/src")}:${join(cluster.dir, "parts")}`;
  cluster.spawn(["work", "--generator-cmd", "parts=python3 parts/generator.py"]);
  await cluster.hone("space", "put", "parts/space.yaml");
  await cluster.hone("policy", "put", "parts/policy.yaml");
  await cluster.put("campaign", {
    ...{ name: "loop", space: "parts", generator: "parts", policy: "parts-careful", seed: 1, samples: 400, rounds: 2 },
    ...{ evaluation: { target: 300 }, learn_from: [{ model_line: "net", trials: 12 }] },
  });
  await promisify(execFile)("python3", [join(fixtures, "sweep.py")], { env: cluster.environment });
  return cluster;
}

// nightly is hone demo --nightly after its last night.
async function nightly() {
  const cluster = new Cluster();
  const process = cluster.spawn(["demo", "--nightly", "--data", "demo"]);
  cluster.nodes.push({ url: (await process.prints(/See the result at (http:\/\/[^/]+)/, 900_000))[1], process });
  return cluster;
}

// refused returns the page of the loop's first refused model.
async function refused(cluster) {
  const { entries } = await cluster.get("/v1/loops/parts-nightly");
  return `/models/${entries.find((entry) => entry.night?.state === "refused").night.model.name}`;
}

function loopChart(page) {
  return endBelow(page, "#curve");
}

// project runs the project in the cluster's folder "task" until its verdict.
async function project(cluster, seeds = "5") {
  const process = cluster.spawn(["run", "task", "--seeds", seeds, "--keep", "--listen", "127.0.0.1:0"]);
  const [, url] = await process.prints(/stays at (http:\/\/[^/]+)/, 900_000);
  cluster.nodes.push({ url, process });
  cluster.environment.HONE_SERVER = url;
  return cluster;
}

// starter is the tutorial's project.
async function starter() {
  const cluster = new Cluster();
  await cluster.hone("init", "task");
  return project(cluster);
}

// example writes the project of an example.
async function example(name) {
  const cluster = new Cluster();
  await cluster.hone("init", "--example", name, "task");
  return cluster;
}

async function handwriting() {
  return project(await example("handwriting"), "7"); // as in the README
}

// detection is that example on the blood cells in the folder BCCD.
async function detection() {
  const cluster = await example("detection");
  symlinkSync(resolve(process.env.BCCD), join(cluster.dir, "task/data"));
  return project(cluster, "1");
}

// firstRows shortens each gallery of an experiment to one row.
async function firstRows(page) {
  await page.locator("#pictures .sample-cell:nth-child(n + 5)").evaluateAll((cells) => {
    for (const cell of cells) cell.remove();
  });
  return page.locator("#pictures");
}

// camera fits a camera to simulated photographs, which are dark, warm and noisy. Its outcomes are constants.
function camera() {
  const cluster = new Cluster();
  const write = (name, content) => writeFileSync(join(cluster.dir, "task", name), content);
  mkdirSync(join(cluster.dir, "task/photos"), { recursive: true });

  const levels = { part: ["bolt", "nut", "gear"], light: ["day"], background: ["belt"], finish: ["steel"] };
  const rowBytes = 3 * side + 1;
  const gains = [0.75, 0.62, 0.48];
  for (let i = 0; i < 40; i++) {
    const random = createHash("shake256", { outputLength: side * rowBytes })
      .update(`${i}`)
      .digest();
    const { rows } = drawPart({ part: levels.part[i % 3], light: "day", background: "belt", finish: "steel" }, random);
    const photograph = rows.map((value, at) => {
      const column = (at % rowBytes) - 1; // a row begins with its filter
      return column < 0 ? 0 : Math.max(0, value * gains[column % 3] + (random[at] - 128) / 8);
    });
    write(`photos/${i}.png`, png(photograph, side, 8, 2));
  }

  write("space.yaml", JSON.stringify({ name: "parts", factors: Object.entries(levels).map(([name, levels]) => ({ name, levels })) }));
  write("campaign.yaml", "{name: parts, space: parts, generator: parts, samples: 200}");
  write(
    "hone.yaml",
    JSON.stringify({
      generator: `MILLIS=0 "${process.execPath}" "${join(fixtures, "generator.js")}" parts`,
      train: "test -d {data} && printf 'example,correct\\na,1\\nb,0\\n' > {results}/outcomes.csv",
      format: "yolo",
      like: "photos",
      camera: true,
    }),
  );
  return project(cluster, "1");
}

// endBelow makes the window end below an element.
async function endBelow(page, selector) {
  const { y, height } = await page.locator(selector).boundingBox();
  await page.setViewportSize({ width: page.viewportSize().width, height: Math.round(y + height + 12) });
  return page;
}

function verdictWithSamples(page) {
  return endBelow(page, "#pictures");
}

async function enlargeSample(page) {
  await page.locator("#pictures .sample-cell > button").last().click();
  return page.locator(":popover-open");
}

// labelling asks for the labels of some real digits, and returns the request's page.
async function labelling(cluster) {
  const sql = "SELECT example FROM handwriting.samples WHERE campaign = 'handwritten' ORDER BY example LIMIT 20";
  const examples = JSON.parse(await cluster.hone("sql", "--output", "json", sql)).map((row) => row.example);
  await fetch(`${cluster.url}/v1/spaces/handwriting/label-requests`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ name: "digits", dataset: "handwritten", classes: [..."1234567890"], examples }),
  });
  return "/labels/handwriting/digits";
}

// fixed is the page of the digits that the control's last model gets wrong, and Hone's gets right.
async function fixed(cluster) {
  const last = async (arm) => {
    const sql = `SELECT arg_max(model_line || '@' || model_version, first_post) AS model FROM campaign_models WHERE campaign = 'digits.${arm}'`;
    return encodeURIComponent(JSON.parse(await cluster.hone("sql", "--output", "json", sql))[0].model);
  };
  return `/models/${await last("hone")}?vs=${await last("before")}&result=fixed`;
}

// belt is a campaign whose third round awaits approval. fixtures/parts.js draws its samples, and its outcomes are simulated.
async function belt() {
  const cluster = await Cluster.start();
  const levels = {
    part: ["bolt", "nut", "washer", "gear"],
    light: ["day", "dusk", "glare"],
    background: ["belt", "tray", "wood"],
    finish: ["steel", "brass", "copper"],
  };
  await cluster.put("space", { name: "parts", factors: Object.entries(levels).map(([name, levels]) => ({ name, levels })) });
  await cluster.put("policy", { name: "careful" });
  const generator = `parts="${process.execPath}" "${join(fixtures, "generator.js")}" parts`;
  cluster.work("gpu-01", { flags: ["--generator-cmd", generator], environment: { MILLIS: 0 } });
  await cluster.put("campaign", {
    ...{ name: "belt", space: "parts", policy: "careful", generator: "parts", seed: 1, samples: 600, rounds: 4, decide: "propose" },
    ...{ gates: ["format", "blank"], learn_from: [{ model_line: "detector" }], price: { gpu_hour: 2.5, currency: "EUR" } },
  });
  const scenarios = Object.values(levels).reduce((all, names) => all.flatMap((row) => names.map((name) => [...row, name])), [[]]);
  const proposes = () => until("belt proposes a round", async () => (await cluster.get("/v1/campaigns/belt")).proposal);
  // The failure rates of each round's model, by part and light. Other scenarios fail at 8 %.
  const models = [
    { "nut,day": 0.45, "washer,glare": 0.6 },
    { "nut,day": 0.2, "washer,glare": 0.5, "bolt,dusk": 0.4, "gear,glare": 0.3 },
  ];
  for (const [i, rates] of models.entries()) {
    await proposes();
    await cluster.hone("round", "approve", "belt", `${i + 1}`, "--author", "ops");
    await until(`round ${i + 1} is published`, () => cluster.hone("dataset", "show", `belt@${i + 1}`), 180_000);
    const rows = Array.from({ length: 20 * scenarios.length }, (_, n) => {
      const scenario = scenarios[n % scenarios.length];
      const chance = createHash("sha256").update(`${i} ${n}`).digest().readUInt16BE() / 65536;
      return `${n},${scenario},${chance >= (rates[scenario.slice(0, 2)] ?? 0.08)}\n`;
    });
    writeFileSync(join(cluster.dir, "outcomes.csv"), `example,${Object.keys(levels)},correct\n${rows.join("")}`);
    await cluster.hone("outcomes", "push", "outcomes.csv", "--space", "parts", "--model", `detector@belt.${i + 1}`);
    await cluster.hone("model", "seal", `detector@belt.${i + 1}`, "--rows", `${rows.length}`);
  }
  await proposes();
  return cluster;
}

async function shoot(url, path, colorScheme, width, fullPage, partOf = (page) => page) {
  const page = await browser.newPage({
    colorScheme,
    viewport: { width, height: 600 },
    deviceScaleFactor: fullPage ? 1 : 2,
    bypassCSP: true,
  });
  await page.goto(url);
  await until("the page is complete", async () => !(await page.locator(".pending").count()));
  if (!fullPage && (await page.locator("#problem").count())) throw new Error(`${url}: ${await page.locator("#problem").innerText()}`);
  const height = await page.evaluate(() => document.documentElement.scrollHeight);
  await page.setViewportSize({ width, height: fullPage ? height : Math.min(height, 1000) });
  // A lazy image that is far below the picture never loads.
  await page.waitForFunction(() => [...document.images].every((i) => i.complete || i.getBoundingClientRect().top > innerHeight));
  const part = await partOf(page);
  await part.screenshot({ path });
  await page.close();
}

async function record({ start, views, pictures }) {
  const cluster = await start();
  const url = async (name) => new URL(typeof views[name] === "string" ? views[name] : await views[name](cluster), cluster.url).href;
  if (directory) {
    mkdirSync(directory, { recursive: true });
    for (const name of Object.keys(views)) {
      await shoot(await url(name), join(directory, `${name}-light.png`), "light", 1280, true);
      await shoot(await url(name), join(directory, `${name}-dark.png`), "dark", 1280, true);
      await shoot(await url(name), join(directory, `${name}-400.png`), "light", 400, true);
    }
  } else {
    for (const [file, [name, colorScheme, width = 1360, partOf]] of Object.entries(pictures)) {
      await shoot(await url(name), file, colorScheme, width, false, partOf);
      if (file.endsWith(".png")) execFileSync("pngquant", ["--force", "--strip", "--nofs", "--speed", "1", "--output", file, "128", file]);
      console.log(`wrote ${file}`);
    }
  }
  await cluster.stop();
}

function fail(message) {
  console.error(message);
  process.exit(2);
}

const args = process.argv.slice(2);
const directory = args.find((arg) => arg.includes("/"));
const named = args.filter((arg) => arg !== directory);
const chosen = named.length ? named : Object.keys(scenes);
for (const name of chosen) {
  if (!Object.hasOwn(scenes, name))
    fail(`there is no scene "${name}": choose from ${Object.keys(scenes).join(", ")}, or name a directory as ./${name}`);
}
for (const name of ["handwriting", "detection"].filter((name) => chosen.includes(name))) {
  const requirements = `examples/${name}/requirements.txt`;
  const check = `from importlib.metadata import version; import re; [version(n) for n in re.findall(r"(?m)^[\\w-]+", open("${requirements}").read())]`;
  if (spawnSync("python3", ["-c", check]).status !== 0) {
    fail(`the scene "${name}" needs its example's packages in the python3 on PATH: pip install -r ${requirements}, or name other scenes`);
  }
}
if (chosen.includes("detection") && !process.env.BCCD) {
  fail('the scene "detection" needs the data that examples/detection/README.md names: set BCCD to their folder, or name other scenes');
}
const browser = await launch();
await Promise.all(chosen.map((name) => record(scenes[name])));
await browser.close();
