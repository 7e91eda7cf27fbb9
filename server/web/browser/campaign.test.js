// The views of a campaign: progress, slices, samples, decisions and review, on one server while campaigns run.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { audit, launch, open, updates } from "./browser.js";
import { Cluster, fixtures, until } from "./cluster.js";

// A level that is hostile to HTML, SQL, URLs and shells, and a gate's reason that is hostile to HTML.
const level = `<script>alert(1)</script> & "it's" $(x)`;
const reason = "<script>alert(2)</script><img src=x onerror=alert(3)>";
const inLevel = `where=${encodeURIComponent(`part=${level}`)}`;
const program = (name, ...args) => [`"${process.execPath}"`, `"${join(fixtures, name)}"`, ...args].join(" ");

describe("campaign views", { concurrency: 2 }, () => {
  let cluster, browser;

  // space stores a space, and a policy of the same name.
  async function space(name) {
    const factors = [
      { name: "part", levels: { [level]: 0.5, gear: 0.5 } },
      { name: "light", levels: { day: 0.7, low: 0.3 } },
    ];
    await Promise.all([cluster.put("space", { name, factors }), cluster.put("policy", { name })]);
  }
  const run = (name, settings) => cluster.run(name, { space: "odd", policy: "odd", gates: [], ...settings });
  const requested = (count) => ({ policy: undefined, samples: undefined, rounds: undefined, make: [{ where: { part: level }, count }] });
  const done = (name) => until(`${name} is done`, async () => (await cluster.get(`/v1/campaigns/${name}`)).state === "done");
  const proposal = (name) => until(`${name} proposes`, async () => (await cluster.get(`/v1/campaigns/${name}`)).proposal);
  const visit = (t, path, options) => open(t, browser, `${cluster.url}/campaigns/${path}`, options);
  const loaded = (page) => page.locator(".pending").first().waitFor({ state: "detached" });
  const dialog = (page) => page.locator(":popover-open");
  function table(name, text) {
    writeFileSync(join(cluster.dir, name), text);
    return name;
  }

  before(async () => {
    [cluster, browser] = await Promise.all([
      Cluster.start({ flags: ["--gate-cmd", `picky=${program("gate.js", btoa(reason))}`] }),
      launch(),
    ]);
    const flags = ["scan", "chat"].flatMap((kind) => ["--generator-cmd", `${kind}=${program("generator.js", kind)}`]);
    cluster.work("gpu-1", { flags: [...flags, "--slots", "2"], environment: { MILLIS: 10 } });
    await space("odd");
    await run("learns", { samples: 60, gates: ["picky"], max_attempts: 8, learn_from: [{ model_line: "net" }] });
    await run("scans", { ...requested(4), generator: "scan" });
    await run("chats", { ...requested(4), generator: "chat" });
    await run("asks", { decide: "propose" });
    await Promise.all(["learns", "scans", "chats"].map(done));
    const rows = (origin, correct) => [...Array(40).keys()].map((i) => `${origin}${i},gear,day,${origin},${i < correct}\n`).join("");
    const outcomes = table("outcomes.csv", `example,part,light,origin,correct\n${rows("real", 10)}${rows("synthetic", 38)}`);
    await cluster.hone("outcomes", "push", outcomes, "--space", "odd", "--model", "net@learns.1");
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("every view is accessible, and shows a level and a gate's reason as text", async (t) => {
    const page = await visit(t, "learns");
    for (const [path, texts] of Object.entries({
      "campaigns/learns": [level, reason, "real is harder"],
      [`campaigns/learns/slice?${inLevel}`]: [level, reason],
      "campaigns/learns/samples": ["60 samples"],
      "campaigns/scans/samples/r1-t0-i0-a0": [level, "16 bits", "scans@1"],
      "campaigns/chats/samples/r1-t0-i0-a0": [`Is a ${level} in stock?`, "assistant"],
      "campaigns/asks/decisions": ["Round 1 waits for approval", "No observations of deployment"],
      "campaigns/learns/review": [reason],
      review: ["learns"],
    })) {
      await page.goto(`${cluster.url}/${path}`);
      await loaded(page);
      for (const text of texts) assert.ok((await page.locator("main").innerText()).includes(text), `${path} lacks ${text}`);
      await audit(page);
    }
  });

  test("a cell of the coverage map opens its slice, which leads to its samples and their lineage", async (t) => {
    const page = await visit(t, "learns?rows=part&columns=light");
    const cell = page.locator("#coverage tbody a").first();
    const made = await cell.locator("b").innerText();
    await cell.click();
    await page.getByRole("heading", { name: `light=day ∧ part=${level}` }).waitFor();
    await page.getByRole("link", { name: `See all ${made}`, exact: true }).click();
    await page.getByRole("heading", { name: `${made} samples`, exact: true }).waitFor();
    assert.equal(await page.getByLabel("part").inputValue(), `part=${level}`);

    await page.getByRole("combobox", { name: "light" }).selectOption("low");
    await until("the grid follows the filter", async () => {
      const captions = await page.locator("#tiles .clip").allInnerTexts();
      return captions.length > 0 && captions.every((caption) => caption === `${level} · low`);
    });
    assert.deepEqual(new URL(page.url()).searchParams.getAll("where"), [`part=${level}`, "light=low"]);
    await page.locator("#tiles a").first().click();
    await page.locator("#lineage").getByText("learns@1", { exact: false }).first().waitFor();
    await page.locator("#scores").getByText("picky.count").waitFor();
  });

  test("a running campaign's throughput appears, and its grid stays still until asked", async (t) => {
    await run("steady");
    t.after(() => cluster.hone("campaign", "close", "steady"));
    const [grid, progress] = await Promise.all([visit(t, "steady/samples"), visit(t, "steady")]);
    await progress.getByRole("img", { name: /Samples per second by part/ }).waitFor();
    const newest = () => grid.locator("#tiles li").first().getAttribute("id");
    const seen = await newest();
    await grid.getByRole("button", { name: "Show newer samples" }).waitFor();
    await updates(grid, 1);
    assert.equal(await newest(), seen);
    await grid.keyboard.press("n");
    await until("newer samples are shown", async () => (await newest()) !== seen);
  });

  test("window, level and labels change the pixels of a 16-bit image", async (t) => {
    const page = await visit(t, "scans/samples/r1-t0-i1-a0");
    // The colour of the pixel at the box's corner, once the image that the pattern describes has loaded.
    const corner = (pattern) =>
      until(`the image is ${pattern}`, () =>
        page.locator("#picture").evaluate(async (image, pattern) => {
          if (!image.src.includes(pattern)) return null;
          await image.decode();
          const canvas = new OffscreenCanvas(32, 32).getContext("2d");
          canvas.drawImage(image, 0, 0);
          return [...canvas.getImageData(4, 4, 1, 1).data.slice(0, 3)];
        }, pattern),
      );
    assert.ok(new Set(await corner("size=")).size > 1, "the box is in colour");
    await page.keyboard.press("b");
    assert.equal(new Set(await corner("labels=off")).size, 1, "the image is grey");
    await page.getByLabel("Window").fill("100");
    await page.getByLabel("Level").fill("500");
    assert.deepEqual(await corner("level=500"), [255, 255, 255]);
    await page.getByLabel("Level").fill("2000");
    assert.deepEqual(await corner("level=2000"), [0, 0, 0]);
  });

  test("a proposal that has changed cannot be approved unseen", async (t) => {
    await run("changes", { decide: "propose", samples: 10 });
    await proposal("changes");
    const page = await visit(t, "changes/decisions");
    await page.getByRole("button", { name: "Approve" }).click();
    await page.keyboard.type("looks fine");
    await cluster.hone("round", "amend", "changes", "1", "--where", "light=low", "--share", "20%", "--reason", "the night shift");
    await page.getByText("This proposal is no longer current").first().waitFor();
    assert.doesNotMatch(await page.locator("#proposal").innerText(), /light=low/);

    await page.keyboard.press("Enter");
    await dialog(page).getByRole("alert").waitFor();
    assert.equal((await cluster.get("/v1/campaigns/changes")).round, 0);

    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Show the new version" }).click();
    await page.getByRole("row", { name: /light=low.*20%/ }).waitFor();
    await page.getByRole("button", { name: "Approve" }).click();
    await page.keyboard.press("Enter");
    await page.getByText("Round 1 is approved.").waitFor();
    assert.equal((await cluster.get("/v1/campaigns/changes")).round, 1);
  });

  test("a proposal is amended, rejected and proposed again", async (t) => {
    await run("amended", { decide: "propose" });
    await proposal("amended");
    const page = await visit(t, "amended/decisions");
    await page.getByRole("button", { name: "Amend" }).click();
    for (const [label, value] of Object.entries({ Slice: `part=${level}`, Share: "ten", Reason: "rare" })) {
      await dialog(page).getByLabel(label).fill(value);
    }
    await page.keyboard.press("Enter");
    await dialog(page).getByText('"ten" is not a share').waitFor();
    await dialog(page).getByLabel("Share").fill("10%");
    await page.keyboard.press("Enter");
    await page.getByRole("row", { name: /alert\(1\).*10%/ }).waitFor();

    await page.getByRole("button", { name: "Reject" }).click();
    await page.keyboard.type("too early\n");
    await page.locator("#history").getByText("too early").waitFor();
    await page.getByRole("button", { name: "Propose again" }).click();
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Approve" }).waitFor();
  });

  test("the command that a pin shows does the same in a shell; the campaign then switches policy and target", async (t) => {
    await space("steered");
    await run("steered", { space: "steered", policy: "steered", decide: "propose" });
    const page = await visit(t, `steered/slice?${inLevel}`);
    await page.getByRole("button", { name: "Pin" }).click();
    await dialog(page).getByLabel("Share").fill("15%");
    await dialog(page).getByLabel("Reason").fill(`it's "$HOME"`);
    const line = (await dialog(page).locator("code").textContent()).replace("hone", '"$HONE_BINARY"');
    await promisify(execFile)("sh", ["-c", line], { env: { ...cluster.environment, HONE_BINARY: process.env.HONE_BINARY } });

    await page.goto(`${cluster.url}/campaigns/steered/decisions`);
    const row = await page.locator("#overrides tbody tr").innerText();
    for (const text of [`part=${level}`, `it's "$HOME"`, "15%"]) assert.ok(row.includes(text), row);
    const act = async (name, confirmation) => {
      await page.getByRole("button", { name }).click();
      await page.keyboard.press("Enter");
      await page.locator("#toast").getByText(confirmation).waitFor();
    };
    await act("Switch to steered@2", "now uses steered@2");
    await act("Unpin", "now at version 3");

    const observed = table("observed.csv", "light,count\nlow,800\nday,200\n");
    await cluster.hone("observations", "push", observed, "--space", "steered", "--source", "line-2");
    await page.getByRole("row", { name: /low.*30\.0%.*80\.0%/ }).waitFor();
    const lastColumn = await page.getByRole("columnheader", { name: "new target" }).boundingBox();
    const panel = await page.locator("#drift").boundingBox();
    assert.ok(lastColumn.x + lastColumn.width <= panel.x + panel.width, "the new target is cut off");
    await act("Retarget", "Space steered is now at version 2");
    await page.locator("#drift").getByRole("button", { name: "Switch to steered@2" }).click();
    await page.keyboard.press("Enter");
    await until("the campaign has the new target", async () => (await cluster.get("/v1/campaigns/steered")).space === "steered@2");
  });

  test("the queue is reviewed with the keyboard alone", async (t) => {
    await run("reviewed", requested(4));
    await done("reviewed");
    const page = await visit(t, "reviewed/review");
    // press types keys, and waits for the page of the sample that they lead to.
    const press = async (keys, index) => {
      await Promise.all([page.waitForEvent("load"), page.keyboard.type(keys)]);
      await page.getByRole("heading", { name: index === undefined ? "reviewed" : `r1-t0-i${index}-a0` }).waitFor();
    };
    await press("j", 1);
    await press("k", 0);
    await press("a", 1);
    await press("rblurred\n", 2);
    await press("a", 3);
    await press("u", 2);
    await press("lit is a gear\n", 3);
    const { items } = await cluster.get("/v1/campaigns/reviewed/review?status=reviewed");
    assert.deepEqual(
      items.map(({ sample, review }) => [sample, review.verdict, review.reason]),
      [
        ["r1-t0-i0-a0", "accept", undefined],
        ["r1-t0-i1-a0", "reject", "blurred"],
        ["r1-t0-i2-a0", "wrong_label", "it is a gear"],
      ],
    );
  });

  test("without a script, text samples are filtered and a sample is withdrawn", async (t) => {
    await run("plain", { ...requested(2), generator: "chat" });
    await done("plain");
    const page = await visit(t, "plain/samples?wait=1", { javaScriptEnabled: false });
    assert.ok((await page.locator("#tiles .excerpt").first().innerText()).startsWith(`user: Is a ${level} in stock?`));
    await page.getByLabel("part").selectOption("gear");
    await page.getByRole("button", { name: "Apply" }).click();
    await page.waitForURL(/gear/);
    const waiting = page.getByRole("link", { name: "Wait for the result" });
    if (await waiting.count()) await waiting.click();
    await page.getByText("No sample matches").waitFor();

    await page.goto(`${cluster.url}/campaigns/plain/samples/r1-t0-i0-a0`);
    await page.getByRole("button", { name: "Withdraw" }).click();
    await page.keyboard.type("wrong answer\n");
    await page.getByText("The sample is withdrawn").waitFor();
    await until("it is replaced", () => cluster.get("/v1/campaigns/plain/review/r1-t0-i0-a1"));
  });
});
