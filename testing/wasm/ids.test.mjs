// Checks the ids that WebAssembly makes in Node. Usage: node ids.test.mjs BINDINGS.js

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import test from "node:test";

/** Returns a new instance of the module, which shares no memory with earlier ones. */
function instance() {
  const require = createRequire(import.meta.url);
  const path = resolve(process.argv[2]);
  delete require.cache[require.resolve(path)];
  return require(path);
}

/** Runs `work` while `object[name]` is replaced. */
function replacing(object, name, replacement, work) {
  const original = object[name];
  object[name] = replacement;
  try {
    return work();
  } finally {
    object[name] = original;
  }
}

const uuid = (version) =>
  new RegExp(`^[0-9a-f]{8}-[0-9a-f]{4}-${version}[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`);
const ULID = /^[0-7][0-9A-HJKMNP-TV-Z]{25}$/;

const uuidMillis = (id) => parseInt(id.replace("-", "").slice(0, 12), 16);
const ulidMillis = (id) =>
  [...id.slice(0, 10)].reduce((sum, digit) => sum * 32 + "0123456789ABCDEFGHJKMNPQRSTVWXYZ".indexOf(digit), 0);

const WAYS = {
  "UuidV1::generate": { form: uuid(1) },
  "UuidV4::generate": { form: uuid(4) },
  "UuidV6::generate": { form: uuid(6), ordered: true },
  "UuidV7::generate": { form: uuid(7), ordered: true, millis: uuidMillis },
  "UuidV7::generator": { form: uuid(7), ordered: true, millis: uuidMillis },
  "Ulid::generate": { form: ULID, ordered: true, millis: ulidMillis },
  "Ulid::generator": { form: ULID, ordered: true, millis: ulidMillis },
};

for (const [way, { form, ordered, millis }] of Object.entries(WAYS)) {
  test(`${way}: two instances make distinct ids`, () => {
    const [one, other] = [instance().ids(way, 20_000), instance().ids(way, 20_000)];
    assert.equal(new Set([...one, ...other]).size, 40_000);
    one.forEach((id) => assert.match(id, form));
    if (ordered) assert.deepEqual(one, [...one].sort());
  });

  if (!millis) continue;

  // Time is scripted, and each reading advances it by 10 ns. At that rate of ids, other systems
  // would leave the clock to a thread, which does not exist here.
  test(`${way}: the time follows Date.now after a burst`, () => {
    const start = Date.UTC(2031, 0, 1);
    let passed = 0;
    replacing(Date, "now", () => start + Math.floor((passed += 1e-5)), () =>
      replacing(performance, "now", () => passed, () => {
        const { ids } = instance();
        assert.equal(millis(ids(way, 20_000)[0]), start);
        passed = 200.5;
        assert.equal(millis(ids(way, 1)[0]), start + 200);
      }),
    );
  });
}

test("all random bits come from crypto.getRandomValues", () => {
  const first = (byte) =>
    replacing(crypto, "getRandomValues", (bytes) => bytes.fill(byte), () =>
      replacing(Date, "now", () => 0, () => instance().ids("UuidV4::generate", 1)[0]),
    );
  assert.equal(first(1), first(1));
  assert.notEqual(first(1), first(2));
});

test("a wait needs no thread that can sleep", () => {
  const [{ wait }, began] = [instance(), performance.now()];
  wait(20);
  assert.ok(performance.now() - began > 19.9);
});
