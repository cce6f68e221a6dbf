// Reads the report of `idgen verify` in Chromium, and uses the dashboard of a lender that runs behind
// nginx with a path prefix. The tests share one page, and run in this order.
//
// usage: pages.mjs FOLDER_OF_PROGRAMS CHROMIUM NGINX STORE_URL EMPTY_FOLDER

import assert from "node:assert/strict";
import { execSync, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import test, { after, afterEach } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";

const [programs, executablePath, nginx, store, folder] = process.argv.slice(2);
const DESKTOP = { width: 1280, height: 900 };
const PHONE = { width: 375, height: 667 };
/** The fleet's table lists 256 node ids. */
const BORROWERS = 260;

process.chdir(folder);
writeFileSync("secret", randomUUID());
writeFileSync(
  "server.toml",
  `[tokens.operator]
   secret = "operator-secret"
   namespaces = ["*"]
   monitor = true
   admin = true
   [tokens.slow]
   secret = "slow-secret"
   namespaces = ["*"]
   rate = 100
   [tokens."<b>shop</b>"]
   secret = "shop-secret"
   namespaces = ["snowflake"]
   lease = 2
   [tokens.mail]
   secret = "mail-secret"
   namespaces = ["snowflake"]
   lease = ${BORROWERS}`,
);

const children = [];
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

const lenderPort = await freePort();
const lender = await startServer(lenderPort, [lenderPort], "--store", store, "--lend-key-file", "secret");
const dashboard = await startProxy();

const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
const page = await browser.newPage({ viewport: DESKTOP });
page.setDefaultTimeout(60_000);
after(() => browser.close());

const faults = [];
page.on("pageerror", (error) => faults.push(error.stack));
page.on("console", (line) => /Security Policy/i.test(line.text()) && faults.push(line.text()));
page.on("request", (sent) => {
  const url = sent.url();
  if (url.startsWith("http") && !url.startsWith(dashboard)) faults.push(`${url} lacks the prefix`);
});
afterEach(async () => {
  await page.setViewportSize(DESKTOP);
  assert.deepEqual(faults.splice(0), []);
});

test("a report shows the verdict and the faulty record on a phone's first screen", async () => {
  const ids = Array.from({ length: 200 }, (_, tick) => 1763493252823306247n + (BigInt(tick) << 22n));
  await page.setViewportSize(PHONE);

  for (const [lines, record] of [
    [ids.with(50, ids[51]).with(51, ids[50]), `ids.txt line 52: ${ids[50]} after ${ids[51]}`],
    [[...ids, ids[6]], `${ids[6]}, 2 times: ids.txt line 7, ids.txt line 201`],
  ]) {
    writeFileSync("ids.txt", lines.join("\n"));
    const { stdout } = idgen("verify", "ids.txt", "--scheme", "twitter", "--ordered", "--html", "ids.html");
    await page.goto(pathToFileURL("ids.html").href);

    assert.match(stdout, /\nfailed: /);
    assert.equal(await page.locator("main > :first-child").innerText(), stdout.trim().split("\n").at(-1));
    assert.ok(await isOnScreen(page.getByText(record)));
  }
});

test("the dashboard and its links work below a path prefix", async () => {
  await page.goto(dashboard);
  await page.fill("#token", "operator-secret");
  await page.keyboard.press("Enter");
  await see("#state", "ready");

  for (const name of ["Alert rules", "OpenAPI"]) {
    const url = await page.getByRole("link", { name }).evaluate((link) => link.href);
    assert.ok((await fetch(url)).ok, url);
  }
  await page.getByRole("link", { name: "Metrics" }).click();
  await see("pre", "idgen_sequences_open");
  await page.goBack();
});

test("the curl hints work with a token, and do not show it", async () => {
  await see("#recent code", "curl");
  const hints = await page.locator("code", { hasText: "curl" }).allInnerTexts();
  assert.equal(hints.length, 2);
  assert.ok((await ask("sequences/orders", "operator", { method: "PUT", body: '{"next":1}' })).ok);

  for (const hint of hints) {
    assert.ok(hint.includes(dashboard) && !hint.includes("operator-secret"), hint);
    execSync(`${hint} --fail --silent`, { env: { PATH: process.env.PATH, IDGEN_TOKEN: "operator-secret" } });
  }
});

test("the rate of numbers falls to 0 with the rate of requests", async () => {
  await ask("sequences/orders/numbers?count=1000");
  await see(".tile", /^Numbers per second20\d/);
  await see(".tile", /^Requests per second0\d+ since/);
  // The tiles of one refresh may differ, if a second ends between their measurements.
  await page.locator(".tile", { hasText: /^Numbers per second01K since/ }).waitFor({ timeout: 10_000 });
});

test("a chart keeps its selected second while it moves on", async () => {
  await Promise.all(Array.from({ length: 20 }, () => ask("ids")));
  await sleep(1_000);
  await nextRefresh();

  const chart = page.locator("figure.info");
  const reading = () => chart.locator("strong").innerText();
  await chart.press("ArrowLeft");
  while ((await reading()).startsWith("0 at")) await chart.press("ArrowLeft");
  const selected = await reading();

  await nextRefresh();
  await nextRefresh();
  assert.equal(await reading(), selected);
});

test("refused requests are counted, and raise an alert", async () => {
  await see("#state", "no alerts");

  const answers = await Promise.all([
    ...Array.from({ length: 100 }, () => ask("ids?count=50", "slow")),
    ask("ids", "rotated"),
    ask("ids/uuid-v9"),
  ]);
  const refused = answers.filter((answer) => !answer.ok).map((answer) => answer.status);
  assert.deepEqual(new Set(refused), new Set([429, 401, 404]));

  await see(".tile", new RegExp(`^Refused requests[\\d.]+%${refused.length} in the last minute`));
  await see("#alerts .warning", "requests were refused (http)");
  assert.doesNotMatch(await page.innerText("#state"), /no alerts/);
  assert.match(await page.title(), /^\(\d+\) /);
});

test("the inspector shows the node id, as the command and the fleet's table do", async () => {
  const id = await newId();
  const [, node] = idgen("inspect", id, "--scheme", "snowflake").stdout.match(/node id +(\d+)/);

  await inspect(id);
  await see(".reading:first-child dl div", new RegExp(`^node id${node}$`));
  await see("#fleet tr", new RegExp(`^snowflake${node}\\D.*this replica`));
});

test("the inspector refuses a paste with the command's reason", async () => {
  for (const pasted of ["9.29781393118024E+17", "   "]) {
    await inspect(pasted);
    await see("#readings .critical", idgen("inspect", pasted).stderr.trim().replace("error: ", ""));
  }
});

test("the inspector decodes each of two ids", async () => {
  const ids = [await newId(), await newId()];
  await inspect(ids.join(" "));
  for (const id of ids) await see(`.inspected:has-text("${id}") + .reading`, "node id");
});

test("the panel of borrowers shows a token's share, and why it is refused", async () => {
  await see("#borrowers tr", /<b>shop<\/b>served/);

  // These borrowers never renew their windows, so new ones have to keep the token at its cap.
  const row = page.locator("#borrowers tr", { hasText: /refused2 of 2 in snowflake[1-9].*the token has 2/ });
  for (let number = 1; !(await row.count()); number++) {
    assert.ok(number < 200, await page.innerText("#borrowers"));
    await borrow("shop", number);
    await sleep(250);
  }
  await see("#alerts .critical", "Borrowers are refused (<b>shop</b>)");
  await see("#fleet tr", "lent to <b>shop</b>");
});

test("a fleet that is too large for its table names a command that exists", async () => {
  for (let number = 1; number <= BORROWERS; number++) assert.ok((await borrow("mail", number)).ok);
  await see("#fleet .note", "more not shown");
  const [program, ...words] = (await page.innerText("#fleet .note code")).split(" ");
  assert.equal(program, "idgen");
  assert.equal(idgen(...words, "--help").status, 0, words.join(" "));
});

test("a table on a phone says that it has more rows, until its end", async () => {
  const cue = (id) => page.locator(id).evaluate((box) => getComputedStyle(box, "::after").content);
  await page.setViewportSize(PHONE);
  await nextRefresh();
  assert.match(await cue("#fleet"), /more rows/);
  assert.equal(await cue("#sequences"), "none");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);

  await page.locator("#fleet").evaluate((box) => box.scrollTo(0, box.scrollHeight));
  await page.locator("#fleet:not(.has-more)").waitFor();
  assert.equal(await cue("#fleet"), "none");
});

test("the panel of members shows who is up, and a duplicate node id", async () => {
  await see("#members tr", new RegExp(`:${lenderPort} this replicaup`));
  assert.ok(await page.isHidden("#conflicts"));

  // The twin has a state folder and knows no other member, so it can take the lender's node id.
  const node = await page.locator("#members .node").first().innerText();
  const twinPort = await freePort();
  writeFileSync("twin.toml", `[scheme]\nlike = "snowflake"\n[generator]\nnode = ${node}`);
  await startServer(twinPort, [twinPort], "--state", "twin", "--generator", "twin.toml");

  // A third member introduces the two to each other.
  const thirdPort = await freePort();
  const third = await startServer(thirdPort, [lenderPort, twinPort], "--state", "third", "--generator", "ulid");
  await see("#gossip-total", "3 of 3 up");
  await see("#conflicts tr", new RegExp(`snowflake ${node}.*:${twinPort}`));
  await see("#alerts .critical", "Another process has used the same node id");

  third.kill("SIGKILL");
  await see("#members tr", new RegExp(`:${thirdPort} down`));
  await see("#gossip-total", "2 of 3 up");
});

test("the banner of an outage stays on the screen", async () => {
  await page.setViewportSize(PHONE);
  await page.locator("footer").scrollIntoViewIfNeeded();
  lender.kill("SIGKILL");

  await see("#offline", "out of date: the server answered with status 502");
  assert.ok(await page.evaluate(() => scrollY > innerHeight));
  assert.ok(await isOnScreen(page.locator("#offline")));
});

function see(selector, hasText) {
  return page.locator(selector, { hasText }).first().waitFor();
}

async function isOnScreen(locator) {
  const { y, height } = await locator.boundingBox();
  return y >= 0 && y + height <= page.viewportSize().height;
}

async function nextRefresh() {
  const before = await page.textContent("#updated");
  await page.locator("#updated", { hasNotText: before }).waitFor();
}

async function inspect(text) {
  await page.fill("#id", text);
  await page.press("#id", "Enter");
}

function idgen(...words) {
  const env = { ...process.env, COLUMNS: "1000" };
  return spawnSync(`${programs}/idgen`, words, { encoding: "utf8", env });
}

/** Sends a request to the lender, past the proxy. */
async function ask(path, token = "operator", options = {}) {
  const headers = { authorization: `Bearer ${token}-secret` };
  const answer = await fetch(`http://127.0.0.1:${lenderPort}/v1/${path}`, { headers, ...options });
  return { ok: answer.ok, status: answer.status, text: await answer.text() };
}

async function newId() {
  return (await ask("ids?format=text")).text.trim();
}

function borrow(token, number) {
  const body = JSON.stringify({ holder: `web:${number}`, nonce: randomUUID() });
  return ask("leases/snowflake", token, { method: "POST", body });
}

async function freePort() {
  const socket = createServer().listen(0, "127.0.0.1");
  await once(socket, "listening");
  const { port } = socket.address();
  await once(socket.close(), "close");
  return port;
}

/** Starts a program, and waits until `url` answers with success. */
async function start(program, words, url) {
  const child = spawn(program, words, { stdio: ["ignore", "ignore", "inherit"] });
  child.unref();
  children.push(child);

  for (let tries = 0; !(await fetch(url).catch(() => null))?.ok; tries++) {
    assert.ok(child.exitCode === null && tries < 600, `${program} has not started`);
    await sleep(100);
  }
  return child;
}

function startServer(port, seedPorts, ...flags) {
  const gossip = ["--gossip", seedPorts.join(), "--gossip-secret-file", "secret"];
  const words = ["--listen", `127.0.0.1:${port}`, "--config", "server.toml", ...gossip, ...flags];
  return start(`${programs}/idgen-server`, words, `http://127.0.0.1:${port}/health/ready`);
}

/** Returns the address of the dashboard behind nginx. */
async function startProxy() {
  const port = await freePort();
  writeFileSync(
    "nginx.conf",
    `daemon off; master_process off; pid nginx.pid; events {}
     http {
       access_log off; client_body_temp_path .; proxy_temp_path .;
       fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
       server {
         listen 127.0.0.1:${port};
         location /tools/ids/ { proxy_pass http://127.0.0.1:${lenderPort}/; }
       }
     }`,
  );

  const address = `http://127.0.0.1:${port}/tools/ids/`;
  await start(nginx, ["-e", "stderr", "-p", folder, "-c", `${folder}/nginx.conf`], address);
  return address;
}
