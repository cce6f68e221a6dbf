// Uses the book in Chromium: its search, sidebar, tables and links. Saves screenshots of the first page and the pictures.
//
// usage: browse.mjs BOOK_URL CHROMIUM FOLDER

import assert from "node:assert/strict";
import { chromium } from "playwright-core";

const [book, executablePath, folder] = process.argv.slice(2);

// Each word must have this page among its first three results.
const SEARCHES = {
  backfill: "guides/given-time",
  duplicate: "guides/verify",
  failover: "guides/recovery",
  completions: "start/install",
  TypeID: "guides/typed-ids",
  Rails: "guides/migration/orms",
};

// A search for the fixed words of each error must lead to the page that lists its remedy.
const ERRORS = [
  "has no record of the fleet",
  "this store is already set up",
  "missing tables: the user may not create them",
  "is sealed, because its fleet has moved",
  "the server may be a copy of the store",
  "is held by another process",
  "IDGEN_STORE is empty",
  "clock regressed or is behind",
  "sequence exhausted up to tick",
  "cannot renew the window",
  "ids have come to an end",
  "IdgenLeaseFailing",
];

const MOST_SIDEBAR_ENTRIES = 25;

// The entries of the sidebar to click, and a text on the page that they lead to.
const TASKS = [
  [["Installation"], "cargo install"],
  [["Generating ids", "Backfill: ids for a given time"], "--times"],
  [["Generating ids", "Storing ids in databases"], "Primary key column types"],
  [["Generating ids", "Converting ids"], "idgen convert uuid ulid"],
  [["Generating ids", "Finding duplicates and gaps"], "idgen verify"],
  [["Running a fleet", "Assigning worker IDs across machines and pods"], "kind: Deployment"],
  [["Running a fleet", "Disaster recovery: crash, failover or restore"], "idgen store recover"],
  [
    ["Running a fleet", "Serving ids over HTTP and Redis", "Deploying with systemd, Docker or Kubernetes"],
    "Behind a proxy",
  ],
  [
    ["Changing a database's ids", "Migrating ids with zero downtime", "Rehearsing a migration on a copy"],
    "idgen migrate rehearse",
  ],
  [["Generating ids", "Python"], "import idgen"],
  [["Reference", "Subcommands and flags", "idgen generate"], "--max-drift"],
];

const PICTURES = { first: "index", outage: "guides/outages", versions: "guides/migration" };
const SCREENS = { desktop: { width: 1280, height: 900 }, phone: { width: 375, height: 800 } };

async function search(page) {
  const errors = ERRORS.map((words) => [words, "guides/troubleshooting"]);
  for (const [word, wanted] of [...Object.entries(SEARCHES), ...errors]) {
    await page.goto(`${book}/index.html?search=${encodeURIComponent(word)}`);
    const results = page.locator("#mdbook-searchresults a");
    await results.first().waitFor();
    const first = await results.evaluateAll((links) => links.slice(0, 3).map((link) => link.pathname));
    console.log(`${word}: ${first.join(" ")}`);
    assert.ok(first.includes(`/${wanted}.html`), `a search for ${word} does not show ${wanted}`);
  }
}

async function followSidebar(page) {
  for (const [clicks, text] of TASKS) {
    await page.goto(`${book}/index.html`);
    for (const name of clicks) {
      // The sidebar also lists the headings of the current page, which can have the same names.
      const pages = page.locator("#mdbook-sidebar a[href$='.html']");
      await page.getByRole("link", { name, exact: true }).and(pages).click();
      await page.waitForLoadState();
    }
    await page.locator("main").getByText(text).first().waitFor();
  }
}

async function countSidebar(page) {
  await page.goto(`${book}/index.html`);
  const entries = await page.locator("#mdbook-sidebar li:visible").count();
  console.log(`the sidebar has ${entries} entries`);
  assert.ok(entries <= MOST_SIDEBAR_ENTRIES, "the sidebar is too long");
}

async function readEveryPage(page) {
  await page.goto(`${book}/index.html`);
  const links = page.locator("#mdbook-sidebar ol.chapter > li:not(:last-child) a[href$='.html']");
  const addresses = new Set(await links.evaluateAll((all) => all.map((link) => link.href)));
  assert.ok(addresses.size > MOST_SIDEBAR_ENTRIES, "the sidebar lacks the folded pages");

  const faults = [];
  const isAnyCutOff = (tables) => tables.some((table) => table.scrollWidth > table.clientWidth);
  for (const address of addresses) {
    await page.goto(address);
    if (await page.locator(".table-wrapper").evaluateAll(isAnyCutOff)) faults.push(`${address} cuts a table off`);
    if (await page.locator("a[href^='file:']").count()) faults.push(`${address} links to a local file`);
  }
  assert.deepEqual(faults, []);
  console.log(`the tables of ${addresses.size} pages fit`);
}

async function photograph(page, name) {
  for (const [picture, path] of Object.entries(PICTURES)) {
    await page.goto(`${book}/${path}.html`);
    if (picture === "first") await page.screenshot({ path: `${folder}/top-${name}.png` });
    const image = page.locator("main img").first();
    assert.ok(await image.evaluate((image) => image.naturalWidth > 0), `${path} lacks its picture`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${path} is too wide`);
    await image.evaluate((image) => image.scrollIntoView({ block: "center" }));
    await page.screenshot({ path: `${folder}/${picture}-${name}.png` });
  }
}

const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
try {
  const page = await browser.newPage({ viewport: SCREENS.desktop });
  await search(page);
  await followSidebar(page);
  await countSidebar(page);
  await readEveryPage(await browser.newPage({ viewport: { width: 1366, height: 768 } }));
  for (const [screen, viewport] of Object.entries(SCREENS)) {
    for (const colorScheme of ["light", "dark"]) {
      await photograph(await browser.newPage({ viewport, colorScheme }), `${screen}-${colorScheme}`);
    }
  }
  console.log(`the screenshots are in ${folder}`);
} finally {
  await browser.close();
}
