// The SQL page, at a follower of a secure cluster and behind a proxy with a path prefix, as a viewer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { request } from "node:https";
import { after, before, describe, test } from "node:test";
import { audit, launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";

const prefix = "/tools/hone";
const markup = `</textarea><img src="/x" onerror=alert(1)><script>alert(2)</script>`;

describe("the SQL page", () => {
  let cluster, browser, proxy, root, token;
  // requests are the URLs that have reached the proxy.
  const requests = [];

  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start({ nodes: 2, flags: ["--secure"] }), launch()]);
    token = await cluster.token("guest", "viewer");
    cluster.work("gpu-1", { environment: { HONE_TOKEN: await cluster.token("gpus", "worker"), MILLIS: 1 } });
    for (const name of ["belt-2", "order"]) await cluster.put("space", { name, factors: [{ name: "light", levels: ["day", "low"] }] });
    await cluster.run("small", { samples: 20 });
    await until("the campaign is done", () => cluster.hone("dataset", "show", "small"));

    const ca = await cluster.hone("cluster", "ca");
    proxy = createServer((from, to) => {
      requests.push(from.url);
      if (!from.url.startsWith(`${prefix}/`)) return to.writeHead(404).end();
      const onward = request(cluster.nodes[1].url + from.url.slice(prefix.length), { method: from.method, headers: from.headers, ca });
      onward.on("response", (response) => response.pipe(to.writeHead(response.statusCode, response.headers)));
      from.pipe(onward.on("error", () => to.destroy()));
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    root = `http://127.0.0.1:${proxy.address().port}${prefix}`;
  });
  after(async () => {
    proxy?.close().closeAllConnections();
    await Promise.all([browser?.close(), cluster?.stop()]);
    assert.deepEqual(
      requests.filter((url) => !url.startsWith(prefix)),
      [],
    );
  });

  const link = (query) => `${root}/sql?q=${encodeURIComponent(query)}`;
  // visit opens a link, and signs in on the way.
  async function visit(t, url, options) {
    const page = await open(t, browser, url, options);
    assert.equal(await page.locator("#result, #schema").count(), 0);
    await page.getByLabel("paste a token").fill(token);
    await Promise.all([page.waitForEvent("load"), page.keyboard.press("Enter")]);
    return page;
  }
  const box = (page) => page.getByRole("textbox", { name: "Query" });
  async function run(page, query) {
    // The page's own script handles the key, and the load event does not wait for that script.
    await page.evaluate(() => import(document.getElementById("script").href).then(() => {}));
    await box(page).fill(query);
    await Promise.all([page.waitForEvent("load"), page.keyboard.press("Control+Enter")]);
  }
  const heading = (page) => page.locator("#result h2").innerText();
  const cells = (page) => page.locator("#result td").allInnerTexts();
  async function download(page) {
    const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Download CSV" }).click()]);
    assert.equal(file.suggestedFilename(), "query.csv");
    return readFileSync(await file.path(), "utf8");
  }

  test("the schema has comments, and gives a query for each table", async (t) => {
    const page = await visit(t, `${root}/fleet`);
    await page.getByRole("link", { name: "SQL" }).click();
    await page.locator("summary").getByText("spaces", { exact: true }).click();
    await page.getByText("The change that added the version.").first().waitFor();
    for (const [table, rows] of Object.entries({ '"belt-2".samples': 0, '"order".samples': 0, "parts.samples": 20 })) {
      await page.getByRole("link", { name: `Query ${table}`, exact: true }).click();
      await page.waitForURL((url) => url.searchParams.get("q") === `SELECT * FROM ${table} LIMIT 100`);
      assert.equal(await heading(page), `${rows} rows`);
      assert.ok(await page.getByRole("columnheader", { name: "light", exact: true }).isVisible());
    }
    await audit(page);
  });

  test("Ctrl+Enter runs a query once; its link and its CSV file have the same rows", async (t) => {
    const page = await visit(t, `${root}/sql`, { permissions: ["clipboard-read", "clipboard-write"] });
    const query = "SELECT count(*) n, 2 / 3 AS share, -- a comment\n'a+b & c#' AS text FROM parts.samples";
    await run(page, query);
    assert.deepEqual(await cells(page), ["20", "0.666667", "a+b & c#"]);
    assert.equal(await box(page).inputValue(), query);
    assert.equal(await download(page), "n,share,text\n20,0.6666666666666666,a+b & c#\n");
    await page.getByRole("button", { name: "Copy link" }).click();
    await page.getByText("Copied.").waitFor();
    assert.equal(requests.filter((url) => url.startsWith(`${prefix}/sql?`) && url.includes("share")).length, 1);

    const colleague = await visit(t, await page.evaluate(() => navigator.clipboard.readText()));
    assert.deepEqual(await cells(colleague), await cells(page));
  });

  test("a million rows give the first thousand, and a complete CSV file", async (t) => {
    const page = await visit(t, link("FROM range(1000000)"));
    assert.equal(await heading(page), "The first 1,000 of more than 10,000 rows");
    assert.equal(await page.locator("#result td").count(), 1000);
    assert.equal((await download(page)).trim().split("\n").length, 1_000_001);
  });

  test("a download that fails after its first rows says why, and saves no file", async (t) => {
    const page = await visit(t, link("SELECT CAST(CASE WHEN range < 300000 THEN '1' ELSE 'one' END AS INT) FROM range(400000)"));
    page.on("download", () => assert.fail("a file was saved"));
    await page.getByRole("link", { name: "Download CSV" }).click();
    assert.match(await page.getByRole("alert").innerText(), /No file was saved: .*'one'/s);
  });

  test("HTML stays text; NULL, lists and long values are readable", async (t) => {
    const query = `SELECT '${markup}' AS "${markup.replaceAll('"', '""')}", NULL a, 'NULL' b, ['<', NULL] c, repeat('long ', 5000) d`;
    const page = await visit(t, link(query));
    assert.equal(await box(page).inputValue(), query);
    assert.equal(await page.locator("#result th").first().innerText(), markup);
    assert.deepEqual(await cells(page), [markup, "NULL", "NULL", '["<",null]', `${"long ".repeat(16)}…`]);
    assert.equal(await page.locator("#result .null").count(), 1);
    await page.locator("#result summary").click();
    await page.getByText("The CSV file has the rest.").waitFor();
    await audit(page);
  });

  test("a rejected query says why, and keeps its text", async (t) => {
    const page = await visit(t, `${root}/sql`);
    for (const [query, message] of [
      [`SELECT 1 FROM\nWHERE '${markup}'`, /syntax error.*<img src/s],
      ["DELETE FROM spaces", /Only queries/],
    ]) {
      await run(page, query);
      assert.match(await page.getByRole("alert").innerText(), message);
      assert.equal(await box(page).inputValue(), query);
    }
    await audit(page);
    await box(page).fill(`SELECT '${"é".repeat(11_000)}'`);
    await page.getByRole("button", { name: "Run" }).click();
    await page.getByText("This query is too long for a URL.").waitFor();
  });

  test("without scripts, a link on another site shows its query, and Run runs it", async (t) => {
    const page = await visit(t, `${root}/sql`, { javaScriptEnabled: false });
    await page.goto("about:blank");
    await page.setContent(`<a href="${link("SELECT 6 * 7")}">a query</a>`);
    await page.getByRole("link").click();
    await page.getByText("it has not been run").waitFor();
    assert.deepEqual(await cells(page), []);
    await page.getByRole("button", { name: "Run" }).click();
    await page.getByRole("cell", { name: "42" }).waitFor();
  });
});
