// Takes screenshots of real runs. Without an argument it writes those of the README and docs/web-ui.md, which needs
// pngquant. Given a directory, it writes every view into it, in both themes and at 400 px.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { launch } from "./browser.js";
import { Cluster, until } from "./cluster.js";

// A scene starts a cluster. Its views are paths by name, and published lists those that the docs show, with their theme.
const scenes = [
  {
    start: fleet,
    views: {
      overview: "/",
      fleet: "/fleet",
      worker: "/fleet/gpu-03",
      datasets: "/datasets",
      versions: "/datasets/belt-baseline",
      budgets: "/budgets",
      cluster: "/cluster",
      decisions: "/campaigns/gloves/decisions",
      review: "/review",
      login: "/login",
      problem: "/fleet/gone",
    },
    published: { overview: "light", fleet: "dark" },
  },
  {
    start: demo,
    views: {
      campaign: "/campaigns/loop",
      slice: "/campaigns/loop/slice?where=background=metal&where=light=low",
      samples: "/campaigns/loop/samples",
    },
    published: { campaign: "light" },
    report: "demo/report.html",
  },
  { start: starter, views: { starter: "/campaigns/parts-first.hone" }, published: { starter: "light" } },
];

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
  const process = cluster.spawn(["demo", "--keep", "--data", "demo"]);
  cluster.nodes.push({ url: (await process.prints(/Hone runs on (\S+)/))[1], process });
  await until("the demo writes its report", () => existsSync(join(cluster.dir, "demo", "report.html")), 900_000);
  return cluster;
}

// starter is the tutorial's project after its verdict.
async function starter() {
  const cluster = new Cluster();
  await cluster.hone("init", "task");
  const process = cluster.spawn(["run", "task", "--keep", "--listen", "127.0.0.1:0"]);
  const [, url] = await until("the run ends", () => process.prints(/stays at (http:\/\/[^/]+)/), 600_000);
  cluster.nodes.push({ url, process });
  return cluster;
}

async function shoot(url, path, colorScheme, width, fullPage) {
  const page = await browser.newPage({ colorScheme, viewport: { width, height: 600 }, deviceScaleFactor: fullPage ? 1 : 2 });
  await page.goto(url);
  await until("the page is complete", async () => !(await page.locator(".pending").count()));
  const height = await page.evaluate(() => document.documentElement.scrollHeight);
  await page.setViewportSize({ width, height: fullPage ? height : Math.min(height, 1000) });
  await page.waitForFunction(() => [...document.images].every((image) => image.complete));
  await page.screenshot({ path });
  await page.close();
}

const [directory] = process.argv.slice(2);
const browser = await launch();

async function publish(url, file, colorScheme, width) {
  await shoot(url, file, colorScheme, width, false);
  execFileSync("pngquant", ["--force", "--strip", "--nofs", "--speed", "1", "--output", file, "128", file]);
}

async function record({ start, views, published, report }) {
  const cluster = await start();
  for (const [name, path] of Object.entries(views)) {
    const url = cluster.url + path;
    if (directory) {
      mkdirSync(directory, { recursive: true });
      await shoot(url, join(directory, `${name}-light.png`), "light", 1360, true);
      await shoot(url, join(directory, `${name}-dark.png`), "dark", 1360, true);
      await shoot(url, join(directory, `${name}-400.png`), "light", 400, true);
    } else if (published[name]) {
      await publish(url, `docs/web-${name}.png`, published[name], 1360);
    }
  }
  if (report && !directory) await publish(`file://${join(cluster.dir, report)}`, "docs/report.png", "light", 1000);
  await cluster.stop();
}

await Promise.all(scenes.map(record));
await browser.close();
