// Checks scrape.mjs, which comes from the manual, with an empty registry of each format.

import assert from "node:assert/strict";
import fastify from "fastify";
import { openMetricsContentType, prometheusContentType, register } from "prom-client";
import { scrape } from "./scrape.mjs";

const server = fastify().get("/metrics", scrape);
for (const contentType of [prometheusContentType, openMetricsContentType]) {
  register.setContentType(contentType);
  const { statusCode, headers, body } = await server.inject("/metrics");

  assert.equal(statusCode, 200);
  assert.equal(headers["content-type"], contentType);
  assert.match(body, /^# HELP idgen_/);
  assert.doesNotMatch(body, /\n\n/);
  assert.equal(body.endsWith("# EOF\n"), contentType === openMetricsContentType);
}
