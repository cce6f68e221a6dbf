// usage: node chromium.js CHROMIUM
// The entry for browsers in Chromium, loaded from the package's files without a bundler.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import test, { after } from "node:test";
import native from "idgen";
import { chromium } from "playwright-core";
import { answers, questionsOn } from "./questions.js";

const ENTRY = "/node_modules/idgen/bindings/node/dist/esm/web/index.js";

const site = createServer(async (request, response) => {
  const { pathname } = new URL(request.url, "http://localhost");
  const script = await readFile(`.${pathname}`).catch(() => undefined);
  response.setHeader("content-type", script ? "text/javascript" : "text/html").end(script);
});
await once(site.listen(0, "127.0.0.1"), "listening");
const args = [
  "--disable-gpu",
  "--no-proxy-server",
  "--host-resolver-rules=MAP *.example 127.0.0.1",
];
const browser = await chromium.launch({ executablePath: process.argv[2], args });
after(() => Promise.all([browser.close(), site.close()]));
const page = await browser.newPage();
// Plain HTTP is no secure context, so the page lacks `crypto.randomUUID`.
await page.goto(`http://shop.example:${site.address().port}/`, { timeout: 120_000 });

test("reference: the browser reads the vectors as the native library does", async () => {
  const questions = questionsOn(JSON.parse(await readFile(process.env.IDGEN_TEST_VECTORS, "utf8")));
  const found = await page.evaluate(
    async ([entry, questions]) =>
      (await import("/questions.js")).answers(await import(entry), questions),
    [ENTRY, questions],
  );
  assert.ok(found.length > 1_000);
  assert.deepEqual(found, answers(native, questions));
});

for (const [name, scheme] of Object.entries({ uuid7: "uuid-v7", ulid: "ulid" })) {
  test(`the native library reads the browser's ${name}, in order and with its time`, async () => {
    const begun = new Date();
    const made = await page.evaluate(
      async ([entry, name]) => Array.from({ length: 10_000 }, (await import(entry))[name]),
      [ENTRY, name],
    );
    const ended = new Date();
    assert.ok(made.every((id, at) => at === 0 || made[at - 1] < id));
    const times = made.map((id) => native.timeOf(id, scheme));
    assert.ok(times.every((time) => begun <= time && time <= ended));
  });
}
