// Uses the dashboard in Chromium while three replicas are under load, and while their store hangs.
// Leaves screenshots in a folder.
//
// usage: dashboard.mjs SERVER CHROMIUM STORE_URL STORE_PROCESS FOLDER

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

const [server, executablePath, store, storeProcess, folder] = process.argv.slice(2);
const TOKEN = "for-the-dashboard";
const MARKUP = "<img/src=x>";
const LONG = "a-long-name:".repeat(16);
const headers = { authorization: `Bearer ${TOKEN}` };

const replicas = await Promise.all([startReplica(), startReplica(), startReplica()]);
const { address } = replicas[0];
const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
page.setDefaultTimeout(120_000);

const faults = [];
page.on("pageerror", (error) => faults.push(error.stack));
page.on("console", (line) => /Security Policy/i.test(line.text()) && faults.push(line.text()));
page.on("request", (sent) => sent.url().replace(/^blob:/, "").startsWith(address) || faults.push(sent.url()));
process.on("exit", () => process.kill(Number(storeProcess), "SIGCONT"));

const see = (selector, hasText, count = 1) =>
  page.locator(selector, { hasText }).nth(count - 1).waitFor();
const shoot = (name) => page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });

for (const step of [logIn, watchLoad, readCharts, useKeyboard, changeLooks, hangStore, killReplicas]) {
  await step().catch(async (error) => {
    faults.push(error.stack);
    await shoot("failure");
  });
  assert.deepEqual(faults, []);
  console.log(`${step.name}: ok`);
}
await browser.close();
process.exit();

async function logIn() {
  await page.goto(address);
  await see("#token:focus");
  await page.keyboard.type("a-wrong-token\n");
  await see("#refusal", "token");
  await page.keyboard.type(`${TOKEN}\n`);
  await see("#recent", "No ids yet");
  // The server has run for less than the chart's first minute, or than its whole minutes.
  const start = async () => (await page.locator(".info .curve").getAttribute("d")).match(/^M(\d+)/)?.[1];
  while (!((await start()) > 0)) await page.waitForEvent("response");
  await shoot("start");
  await page.reload();
  await see("#state", "ready");
  await page.getByRole("link", { name: "Metrics" }).click();
  await see("pre", "idgen_sequences_open");
  await page.goBack();
  await see("#state", "ready");
}

async function watchLoad() {
  for (const name of ["orders", MARKUP, LONG]) {
    const url = `${address}/v1/sequences/${encodeURIComponent(name)}`;
    const answer = await fetch(url, { method: "PUT", headers, body: '{"next":1000}' });
    assert.ok(answer.ok, await answer.text());
  }
  replicas.forEach(load);
  await see("#fleet .badge", "active", 3);
  await see("#fleet .badge", "this replica");
  await see("#recent tbody tr", /\d{17}/, 8);
  await see("figcaption", "Requests per second");
  await see(".tile:first-child", /\dK since startup/);
  await see("#sequences td", MARKUP);
  await see(".tile", /Numbers per second.*[1-9].* since startup/);
  await see("#sequences td", LONG);
  assert.ok(await page.locator("#sequences").evaluate((it) => it.scrollWidth <= it.clientWidth));
}

async function readCharts() {
  await see(".times span", /^\d\d:\d\d:\d\d$/, 9);
  assert.match(await page.locator(".info .scale").innerText(), /^0\s+\d+\s+\d+$/);
  const marks = await page.locator(".latency .scale span").allTextContents();
  assert.ok(marks.length > 2 && marks.every((mark) => /^10{0,2} \D+$/.test(mark)), `${marks}`);
  const texts = await page.evaluate(async () => [59, 95, 3_599, 5_700].map((await import("./dashboard/format.js")).ago));
  assert.deepEqual(texts, ["59 s ago", "1 min 35 s ago", "59 min 59 s ago", "1 h 35 min ago"]);
}

async function useKeyboard() {
  // Without the last letter, the inspector would remove the angle brackets as it removes quotes.
  await page.keyboard.type(`/${MARKUP}x\n`);
  await see("#readings", MARKUP);
  assert.equal(await page.locator("main img").count(), 0);
  await page.locator("#source").focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("ArrowLeft");
  await see("figure:focus", / at \d\d:\d\d:\d\d/);
  await page.keyboard.type("/017F22E2-79B0-7CC3-98C4-DC0C0C07398F\n"); // RFC 9562's UUIDv7
  await see("#readings", "2022-02-22T19:22:22");
  await page.locator("#pause").press("Enter");
  await see("#state", "paused");
  await page.locator("#pause").press("Enter");
  await see("#state", "ready");
}

async function changeLooks() {
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await page.selectOption("#theme", "dark");
  assert.notEqual(await background(), light);
  await page.selectOption("#generator", "uuid-v7");
  await page.setViewportSize({ width: 320, height: 700 });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320);
  const cutOff = (cells) => cells.filter((cell) => cell.getBoundingClientRect().right > 320).length;
  assert.equal(await page.locator("td").evaluateAll(cutOff), 0);
  await shoot("narrow");
  await page.setViewportSize({ width: 375, height: 700 });
  const mostLines = (ids) => Math.max(...ids.map((id) => id.getClientRects().length));
  assert.equal(await page.locator("#recent td:first-child code").evaluateAll(mostLines), 1);
  await page.setViewportSize({ width: 1280, height: 900 });
}

async function hangStore() {
  process.kill(Number(storeProcess), "SIGSTOP");
  await see("#alerts", "The store cannot be read");
  await see("#fleet .badge", "unknown", 3);
  await see("#alerts", "A lease cannot be renewed");
  await see("#state", "unavailable");
  await see("#alerts", "requests failed");
  assert.equal(await page.locator("#alerts .critical").count(), 1);
  await shoot("store-hangs");
  process.kill(Number(storeProcess), "SIGCONT");
  await see("#fleet .badge", "active", 3);
  await see("#state", "ready");
  await page.selectOption("#theme", "light");
  await page.selectOption("#generator", "snowflake");
}

async function killReplicas() {
  replicas[2].child.kill("SIGKILL");
  await see("#alerts", "has stopped reporting");
  await see("#fleet tr", new RegExp(`silent.*process ${replicas[2].child.pid}`));
  await see("#fleet .badge", "free");
  await shoot("recovered");
  replicas[0].child.kill("SIGKILL");
  await see("#offline", "out of date");
}

async function startReplica() {
  const child = spawn(server, ["--listen", "127.0.0.1:0", "--store", store], {
    env: { ...process.env, IDGEN_TOKEN: TOKEN },
    stdio: ["ignore", "pipe", "inherit"],
  });
  process.on("exit", () => child.kill("SIGKILL"));
  for await (const line of createInterface(child.stdout)) {
    const [address] = line.match(/http:\/\/[\d.:]+/) ?? [];
    if (address) return { child, address };
  }
  throw new Error("a replica ended before it printed its address");
}

/** Sends requests until the test ends. Failures are expected, because the test causes them. */
async function load({ address }) {
  const paths = [
    "ids?count=500", "ids/uuid-v7?count=20", "sequences/orders/numbers?count=5",
    `sequences/${encodeURIComponent(MARKUP)}/numbers`, `sequences/${LONG}/numbers`,
  ];
  for (let round = 0; ; round++) {
    const url = `${address}/v1/${paths[round % paths.length]}`;
    await fetch(url, { headers }).then((answer) => answer.text()).catch(() => {});
    await sleep(70 + 40 * Math.sin(round / 80));
  }
}
