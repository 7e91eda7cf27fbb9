// Signing in to a secure server, and what roles see.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { launch, open } from "./browser.js";
import { Cluster, until } from "./cluster.js";

describe("a secure server", { concurrency: true }, () => {
  let cluster, browser;
  before(async () => {
    [cluster, browser] = await Promise.all([Cluster.start({ flags: ["--secure"] }), launch()]);
    cluster.work("gpu-1", { environment: { HONE_TOKEN: await cluster.token("gpus", "worker") } });
    await until("the worker is connected", () => cluster.hone("worker", "show", "gpu-1"));
  });
  after(() => Promise.all([browser?.close(), cluster?.stop()]));

  test("hone open signs an operator in, once, and the token's name is the author", async (t) => {
    const forwarder = cluster.spawn(["open", "--no-browser", "fleet/gpu-1"], { HONE_TOKEN: await cluster.token("ops", "operator") });
    const [url] = await forwarder.prints(/http:\S+#\S+/);
    const page = await open(t, browser, url);
    await page.getByRole("button", { name: "Hold" }).click();
    await page.keyboard.type("checking");
    await page.keyboard.press("Enter");
    await page.locator("#standing", { hasText: "ops: checking" }).waitFor();

    const second = await open(t, browser, url);
    await second.getByRole("alert").waitFor();
    assert.equal(new URL(second.url()).hash, "");

    await page.getByRole("button", { name: "Sign out" }).click();
    await page.waitForURL(/login$/);
    await page.goto(new URL("/fleet", url).href);
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
  });

  test("a reviewer sees thumbnails and gives verdicts under the token's name, but cannot approve a round", async (t) => {
    const listed = { policy: undefined, samples: undefined, rounds: undefined, make: [{ where: { light: "low" }, count: 2 }] };
    cluster.work("gpu-2", { environment: { HONE_TOKEN: await cluster.token("more-gpus", "worker") } });
    await cluster.run("listed", listed);
    await cluster.run("asks", { decide: "propose" });
    const page = await open(t, browser, `${cluster.url}/campaigns/listed/review`, { ignoreHTTPSErrors: true });
    await page.getByLabel("paste a token").fill(await cluster.token("labels", "reviewer"));
    await page.keyboard.press("Enter");
    await until("the image has loaded", () => page.locator("#picture").evaluate((image) => image.naturalWidth === 32));
    await page.getByRole("button", { name: "Accept" }).click();
    await page.getByRole("link", { name: "Look again" }).click();
    await page.waitForURL((url) => !url.searchParams.has("last"));
    assert.match(await page.locator("#verdict").innerText(), /Accept by labels/);

    await page.goto(`${cluster.url}/campaigns/asks/decisions`);
    await page.getByRole("rowheader", { name: "everything" }).waitFor();
    assert.equal(await page.locator("main form").count(), 0);
  });

  test("a viewer pastes a token, keeps the link, gets no actions, and is signed out by a revocation", async (t) => {
    const page = await open(t, browser, `${cluster.url}/fleet/gpu-1`, { ignoreHTTPSErrors: true }); // the browser lacks the cluster's CA
    const signIn = async (text) => {
      await page.getByLabel("paste a token").fill(text);
      await page.keyboard.press("Enter");
    };
    await signIn("not a token");
    assert.match(await page.getByRole("alert").innerText(), /neither a token nor a current sign-in code/);
    await signIn(await cluster.token("guest", "viewer"));
    await page.getByRole("heading", { name: "gpu-1", exact: true }).waitFor();
    assert.equal(await page.locator("main form").count(), 0);
    const status = await page.evaluate(async () => (await fetch("gpu-1/drain", { method: "POST" })).status);
    assert.equal(status, 403);

    await cluster.hone("token", "revoke", "guest");
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
  });
});
