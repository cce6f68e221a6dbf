// A service of monitored.py. scrape.mjs comes from the manual.

import { setTimeout as sleep } from "node:timers/promises";
import fastify from "fastify";
import { Ids, Sequence } from "idgen";
import { Counter } from "prom-client";
import { scrape } from "./scrape.mjs";

const ids = await Ids.open("snowflake");
const invoices = await Sequence.open("invoices");
const orders = new Counter({ name: "shop_orders_total", help: "Orders." });
const server = fastify().get("/metrics", scrape);
await server.listen({ port: Number(process.env.PORT), host: "127.0.0.1" });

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
