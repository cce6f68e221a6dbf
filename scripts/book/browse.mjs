// Uses the book in Chromium: its search and its sidebar. Saves screenshots of the first page and the pictures.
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

// The entries of the sidebar to click, and a text on the page that they lead to.
const TASKS = [
  [["Installation"], "cargo install"],
  [["Backfill: ids for a given time"], "--times"],
  [["Storing ids in databases"], "Primary key column types"],
  [["Converting ids"], "idgen convert uuid ulid"],
  [["Finding duplicates and gaps"], "idgen verify"],
  [["Assigning worker IDs across machines and pods"], "kind: Deployment"],
  [["Disaster recovery: crash, failover or restore"], "idgen store recover"],
  [["Deploying with systemd, Docker or Kubernetes"], "Behind a proxy"],
  [["Migrating ids with zero downtime", "Rehearsing a migration on a copy"], "idgen migrate rehearse"],
  [["Python"], "import idgen"],
  [["Subcommands and flags", "idgen generate"], "--max-drift"],
];

const PICTURES = { first: "index", outage: "guides/outages", versions: "guides/migration" };
const SCREENS = { desktop: { width: 1280, height: 900 }, phone: { width: 375, height: 800 } };

async function search(page) {
  for (const [word, wanted] of Object.entries(SEARCHES)) {
    await page.goto(`${book}/index.html?search=${word}`);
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
      await page.locator("#mdbook-sidebar").getByRole("link", { name, exact: true }).click();
      await page.waitForLoadState();
    }
    await page.locator("main").getByText(text).first().waitFor();
  }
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
  for (const [screen, viewport] of Object.entries(SCREENS)) {
    for (const colorScheme of ["light", "dark"]) {
      await photograph(await browser.newPage({ viewport, colorScheme }), `${screen}-${colorScheme}`);
    }
  }
  console.log(`the screenshots are in ${folder}`);
} finally {
  await browser.close();
}
