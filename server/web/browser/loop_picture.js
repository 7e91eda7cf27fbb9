// Draws the README's picture of the loop. Its images and figures come from the pages of the handwriting example.

const style = `
body { margin: 0; font: 15px/1.4 Inter, system-ui, sans-serif; color: #161a22; background: #fff; }
main { display: grid; grid-template-columns: 1fr 44px 1fr 44px 1fr; padding: 18px; }
section { padding: 14px; border: 1px solid #cdd2db; border-radius: 10px; }
h2 { margin: 0; font-size: 17px; }
p { margin: 2px 0 10px; color: #5a6373; }
.images { display: grid; grid-template-columns: repeat(5, 1fr); gap: 4px; }
img { width: 100%; border-radius: 4px; }
.arrow { align-self: center; color: #2b5fd9; font-size: 28px; text-align: center; }
.return { position: relative; grid-column: 3 / 6; height: 30px; margin: 8px 146px 0; border: 2px solid #2b5fd9; border-top: 0; border-radius: 0 0 12px 12px; color: #2b5fd9; text-align: center; }
.return::before { content: ""; position: absolute; top: -12px; left: -8px; border: 7px solid transparent; border-bottom: 11px solid; }
footer { grid-column: 1 / -1; margin-top: 16px; font-size: 17px; text-align: center; }`;

// firstOfEachDigit returns the first image that a list shows for each digit, as data URLs.
async function firstOfEachDigit(page, list) {
  const sources = [];
  for (let digit = 0; digit < 10; digit++) {
    await page.goto(new URL(`${list}where=digit=${digit}&wait=1`, page.url()).href);
    const address = await page
      .locator("main img")
      .first()
      .evaluate((image) => image.src);
    const response = await page.request.get(address);
    sources.push(`data:${response.headers()["content-type"]};base64,${(await response.body()).toString("base64")}`);
  }
  return sources;
}

// drawLoop replaces an experiment's page by the picture, and returns the picture's element.
export async function drawLoop(page) {
  const [control, hone] = await page.locator("#verdict dd").allInnerTexts();
  const unsteered = await firstOfEachDigit(page, "/campaigns/digits.hone/samples?round=1&");
  const real = await firstOfEachDigit(page, "/datasets/handwritten/latest?");
  const best = await firstOfEachDigit(page, "/datasets/digits.hone/latest?sort=-score&");

  const step = (title, text, sources) =>
    `<section><h2>${title}</h2><p>${text}</p><div class="images">${sources.map((source) => `<img src="${source}">`).join("")}</div></section>`;
  const steps = [
    step("1. Generate", "Your generator starts from wide ranges of its parameters.", unsteered),
    step("2. Train and score", "Your model compares the samples with real images.", real),
    step("3. Steer", "Hone generates more samples like these, which scored best.", best),
  ];

  await page.goto("about:blank"); // ends the live updates
  await page.setContent(`<style>${style}</style><main>
    ${steps.join('<div class="arrow">→</div>')}
    <div class="return">each round</div>
    <footer>On real handwriting: <b>${hone}</b> with steered samples and chosen labels, <b>${control}</b> with the usual augmentation and 3 labels per digit</footer>
  </main>`);
  return page.locator("main");
}
