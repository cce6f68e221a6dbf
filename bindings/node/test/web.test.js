// The entry for browsers, in Node and beside the native library. `chromium.js` runs it in a browser.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import test from "node:test";
import { runInNewContext } from "node:vm";
import { buildSync } from "esbuild";
import native from "idgen";
import * as web from "idgen/web";
import { answers, questionsOn } from "./questions.js";
import { code } from "./support.js";

const vectors = JSON.parse(readFileSync(process.env.IDGEN_TEST_VECTORS, "utf8"));

function assertAgree(questions) {
  const [found, expected] = [answers(web, questions), answers(native, questions)];
  for (const [at, question] of questions.entries()) {
    assert.deepEqual([question, found[at]], [question, expected[at]]);
  }
}

test("reference: both entries read the vectors alike", () => {
  assertAgree(questionsOn(vectors));
  for (const { scheme, text, unix_ms } of vectors.inspect.filter((it) => it.unix_ms !== null)) {
    assert.equal(web.timeOf(text, scheme).getTime(), unix_ms);
  }
  assert.ok(vectors.invalid.every(({ scheme, text }) => !web.isValid(text, scheme)));
});

test("both entries read numbers of every length alike, in every scheme", () => {
  const numbers = Array.from({ length: 130 }, (_, bits) => {
    const hash = BigInt(`0x${createHash("sha256").update(String(bits)).digest("hex")}`);
    return BigInt.asUintN(bits, hash) | (1n << BigInt(bits));
  });
  for (const scheme of [...native.Scheme.names(), "sharded"]) {
    const version = BigInt(/^uuid-v(\d)/.exec(scheme)?.[1] ?? 0);
    const marks = (version << 76n) | (2n << 62n);
    const uuids = version ? numbers.map((id) => (id & ~((15n << 76n) | (3n << 62n))) | marks) : [];
    const ids = [-1n, 0n, ...numbers, ...uuids];
    assert.ok(ids.some((id) => web.isValid(id, scheme)));
    assertAgree(
      ids.flatMap((id) => ["isValid", "timeOf", "toBytes"].map((call) => [call, id, scheme])),
    );
  }
});

test("both entries read damaged texts alike", () => {
  const uuid = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";
  const texts = [...vectors.inspect, { scheme: "uuid-v7", text: native.typeid("a_b", uuid) }];
  const damaged = texts.flatMap(({ scheme, text }) =>
    [0, 1, 3, 14, 19, text.length - 1, text.length].flatMap((at) =>
      ["", ..."028fFiLoU_- \nſ"].map((symbol) => ({
        scheme,
        text: text.slice(0, at) + symbol + text.slice(at + 1),
      })),
    ),
  );
  assertAgree(questionsOn({ damaged }));
  const prefixes = ["", "a", "a_b", "_a", "a_", "A", "a1", "a".repeat(63), "a".repeat(64), 5];
  assertAgree(prefixes.map((prefix) => ["typeid", prefix, uuid]));
  assertAgree(prefixes.map((prefix) => ["parseTypeid", native.typeid("a", uuid), prefix]));
  assertAgree([
    ["timeOf", 42, "snowflake"],
    ["isValid", "42", "snowflak"],
    ["isValid", "42", "toString"],
    ["fromBytes", Array(16).fill(0)],
    ["fromBytes", new Uint8Array(8)],
    ["fromBytes", new Uint8Array(8).fill(255), "snowflake"],
  ]);
});

for (const [make, scheme, randomBits] of [
  [web.uuid7, "uuid-v7", 74],
  [web.ulid, "ulid", 80],
]) {
  test(`${make.name} keeps its order while the clock stands still or steps back`, (context) => {
    let now = Date.now() + 1;
    const begun = now;
    context.mock.method(Date, "now", () => now);
    const made = [0, -5_000, 5_001].flatMap((step) => {
      now += step;
      return Array.from({ length: 1_000 }, make);
    });
    assert.ok(made.every((id, at) => at === 0 || made[at - 1] < id));
    const times = new Set(made.map((id) => native.timeOf(id, scheme).getTime()));
    assert.deepEqual([...times], [begun, begun + 1]);
  });

  test(`${make.name} takes a time, and all its other bits vary`, () => {
    const time = new Date("2022-02-22T19:22:22Z");
    for (const given of [time, time.getTime(), { msecs: time }]) {
      assert.deepEqual(native.timeOf(make(given), scheme), time);
    }
    assert.equal(
      varyingBits(() => make(time)),
      randomBits,
    );
    for (const wrong of [-1, Number.NaN, 2 ** 48, { msecs: "now" }, { rng: Math.random }]) {
      assert.throws(() => make(wrong), code("INVALID"));
    }
  });
}

test("uuid4 has 122 random bits", () => {
  assert.ok(native.isValid(web.uuid4(), "uuid-v4"));
  assert.equal(varyingBits(web.uuid4), 122);
});

/** Counts the bits that are not the same in 100 ids. */
function varyingBits(make) {
  const number = () => BigInt(`0x${Buffer.from(native.toBytes(make())).toString("hex")}`);
  const [first, ...others] = Array.from({ length: 100 }, number);
  const varying = others.reduce((bits, id) => bits | (id ^ first), 0n);
  return varying.toString(2).replaceAll("0", "").length;
}

test("a bundle for browsers or the edge needs nothing of Node, under either name", () => {
  for (const [entry, conditions] of [["idgen/web"], ["idgen"], ["idgen", ["workerd"]]]) {
    const contents = `import { uuid7 } from "${entry}"; globalThis.made = uuid7();`;
    const stdin = { contents, resolveDir: "." };
    const built = buildSync({ stdin, conditions, bundle: true, platform: "browser", write: false });
    const page = { crypto };
    runInNewContext(built.outputFiles[0].text, page);
    assert.ok(native.isValid(page.made, "uuid-v7"));
  }
});

test("require finds the entry too", () => {
  assert.deepEqual(
    Object.keys(createRequire(import.meta.url)("idgen/web")).sort(),
    Object.keys(web),
  );
});
