// A service of monitored.py. scrape.mjs comes from the manual.

import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { Ids, Sequence } from "idgen";
import { Counter } from "prom-client";
import { scrape } from "./scrape.mjs";

const ids = await Ids.open("snowflake");
const invoices = await Sequence.open("invoices");
const orders = new Counter({ name: "shop_orders_total", help: "Orders." });
createServer(scrape).listen(Number(process.env.PORT), "127.0.0.1");

for (;;) {
  try {
    await ids.generateAsync();
    await invoices.next();
    orders.inc();
  } catch (error) {
    console.error(`error: ${error.message}`);
  }
  await sleep(2000);
}
