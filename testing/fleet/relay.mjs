// A relay of the ring: see ring.py.

import { createInterface } from "node:readline";
import { shared } from "idgen";

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, scheme, value] = line.split(" ");
  const ids = await shared(scheme, scheme === "uuid-v4" ? {} : { maxWait: 60_000 });
  if (verb === "reply") {
    ids.observe(value);
    console.log(ids.generate());
  } else if (verb === "shard") {
    console.log(await ids.generateForAsync(ids.shardOfKey(value)));
  } else {
    console.log(await ids.generateAsync());
  }
}
