// Opens pages of other origins in Chromium, and checks what they can do to a server without tokens.
// All names below `.example` lead to loopback.
//
// usage: strangers.mjs SERVER CHROMIUM STATE_FOLDER

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import test, { after } from "node:test";
import { chromium } from "playwright-core";

const [program, executablePath, state] = process.argv.slice(2);

const site = createServer((_, answer) => answer.setHeader("content-type", "text/html").end("<p>"));
await once(site.listen(0, "127.0.0.1"), "listening");
const sitePort = site.address().port;
const args = ["--disable-gpu", "--no-proxy-server", "--host-resolver-rules=MAP *.example 127.0.0.1"];
const browser = await chromium.launch({ executablePath, args });
const page = await browser.newPage();
page.setDefaultTimeout(120_000);
after(() => Promise.all([browser.close(), site.close()]));

/** The ways in which a page can send a request whose answer it may not read. */
const SENDERS = {
  get: (url) => fetch(url, { mode: "no-cors" }).then(() => {}),
  post: (url) => fetch(url, { mode: "no-cors", method: "POST" }).then(() => {}),
  hiddenPost: (url) =>
    fetch(url, { mode: "no-cors", method: "POST", referrerPolicy: "no-referrer" }).then(() => {}),
  image: (src) => new Promise((onerror) => Object.assign(new Image(), { onerror, src })).then(() => {}),
};

for (const [from, to] of [
  ["other.example", "ids.example"],
  ["ids.example", "ids.example"],
  ["localhost", "localhost"],
  ["other.example", "127.0.0.1"],
]) {
  test(`a page on ${from} takes no numbers from another port of ${to}`, async (context) => {
    const port = await startServer(context);
    await page.goto(`http://${from}:${sitePort}/`);
    for (const [name, send] of Object.entries(SENDERS)) {
      await page.evaluate(send, `http://${to}:${port}/v1/sequences/${name}/numbers?count=10000000`);
    }
    assert.deepEqual(await sequences(port), []);
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    assert.match(metrics, /protocol="http",outcome="denied"} 4\n/);
  });
}

test("only a token keeps out a GET that hides its page, as the manual says", async (context) => {
  for (const [IDGEN_TOKEN, expected] of [[undefined, ["hidden"]], ["for-the-test", []]]) {
    const port = await startServer(context, { IDGEN_TOKEN });
    await page.goto(`http://other.example:${sitePort}/`);
    await page.evaluate(
      (url) => fetch(url, { mode: "no-cors", referrerPolicy: "no-referrer" }).then(() => {}),
      `http://ids.example:${port}/v1/sequences/hidden/numbers`,
    );
    assert.deepEqual(await sequences(port), expected);
  }
});

// After DNS rebinding, a stranger's page has the same origin as the server.
test("a page under a foreign name gets ids, and nothing else", async (context) => {
  await page.goto(`http://other.example:${await startServer(context)}/`);
  assert.deepEqual(await statuses(), [200, 403, 403]);
  await page.locator("#refusal", { hasText: "--allow-host" }).waitFor();
});

test("once the hosts are named, the dashboard works only under those", async (context) => {
  const port = await startServer(context, { IDGEN_ALLOW_HOST: "ids.example" });
  await page.goto(`http://other.example:${port}/`);
  assert.deepEqual(await statuses(), [403, 403, 403]);
  await page.goto(`http://ids.example:${port}/`);
  await page.locator("#state", { hasText: "ready" }).waitFor();
  assert.deepEqual(await statuses(), [200, 200, 200]);
});

function statuses() {
  const ask = (paths) => Promise.all(paths.map(async (path) => (await fetch(path)).status));
  return page.evaluate(ask, ["/v1/ids", "/v1/status", "/metrics"]);
}

async function sequences(port) {
  const headers = { authorization: "Bearer for-the-test" };
  const answer = await fetch(`http://127.0.0.1:${port}/v1/sequences`, { headers });
  return (await answer.json()).sequences.map(({ name }) => name);
}

/** Starts a server on a new folder until the test ends, and returns its port. */
async function startServer(context, variables = {}) {
  const flags = ["--listen", "0", "--generator", "ulid", "--state", `${state}/${crypto.randomUUID()}`];
  const env = { ...process.env, ...variables };
  const child = spawn(program, flags, { env, stdio: ["ignore", "pipe", "ignore"] });
  context.after(() => child.kill("SIGKILL"));
  const [line] = await once(createInterface(child.stdout), "line", { signal: AbortSignal.timeout(120_000) });
  return line.split(":").at(-1);
}
