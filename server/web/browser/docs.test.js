// The API reference at /docs.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { launch, open } from "./browser.js";
import { Cluster } from "./cluster.js";

describe("API reference", () => {
  let browser;

  before(async () => {
    browser = await launch();
  });
  after(() => browser?.close());

  for (const [name, settings] of Object.entries({ "a follower": { nodes: 2 }, "a secure server": { flags: ["--secure"] } })) {
    test(`${name} lists every route, and shows its example`, async (t) => {
      const cluster = await Cluster.start(settings);
      t.after(() => cluster.stop());
      const page = await open(t, browser, `${cluster.nodes.at(-1).url}/docs`, { ignoreHTTPSErrors: true });
      const { paths } = await page.evaluate(async () => (await fetch("openapi.json")).json());
      await page.locator(".opblock").first().waitFor();
      assert.equal(await page.locator(".opblock").count(), Object.values(paths).flatMap(Object.keys).length);

      const route = page.locator(".opblock-post", { has: page.locator('[data-path="/v1/spaces"]') });
      await route.locator(".opblock-summary-control").click();
      await route.getByLabel("Request content type").selectOption("application/yaml");
      await route.locator(".body-param__example", { hasText: "factors" }).waitFor();
      assert.equal(await page.getByRole("button", { name: /authoriz|try it out/i }).count(), 0);
    });
  }
});
