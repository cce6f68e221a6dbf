import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { Ids, Scheme, uuidOfName } from "idgen";
import { code } from "./support.js";

const vectors = JSON.parse(readFileSync(process.env.IDGEN_TEST_VECTORS, "utf8"));

function each(section, check) {
  test(`reference: ${section}`, () => {
    assert.ok(vectors[section].length > 0);
    vectors[section].forEach(check);
  });
}

each("repeatable", ({ scheme, seed, bits, ids }) => {
  const texts = ids.map(({ text }) => text);
  const numbers = ids.map(({ number }) => BigInt(number));
  const bigints = () => Ids.forTest(scheme, seed, { bigint: true });
  assert.deepEqual(ids.map(Ids.forTest(scheme, seed).generate), texts);
  assert.deepEqual(ids.map(bigints().generate), numbers);
  assert.deepEqual(Ids.forTest(scheme, seed).generateBatch(ids.length), texts);
  assert.deepEqual(bigints().generateBatch(ids.length), numbers);
  assert.equal(bigints().scheme.bits, bits);
  assert.ok(Scheme.names().includes(scheme));
});

each("inspect", ({ scheme, text, number, unix_ms, node, sequence, fields }) => {
  assert.equal(Scheme.of(scheme, { bigint: true }).parse(text), BigInt(number));
  const found = Scheme.of(scheme).inspect(text);
  const time = unix_ms === null ? null : new Date(unix_ms);
  assert.deepEqual(
    { ...found, fields: Object.entries(found.fields) },
    { scheme, text, time, node, sequence, fields },
  );
  assert.deepEqual(Scheme.of(scheme).inspect(BigInt(number)), found);
});

each("forms", ({ scheme, number, form, text }) => {
  assert.equal(Scheme.of(scheme).format(BigInt(number), form), text);
  assert.equal(Scheme.of(scheme, { bigint: true }).parse(text, form), BigInt(number));
});

each("between", ({ scheme, from_ms, to_ms, first, last }) => {
  const found = Scheme.of(scheme, { bigint: true }).between(new Date(from_ms), new Date(to_ms));
  assert.deepEqual(found, first && { first: BigInt(first), last: BigInt(last) });
});

each("names", ({ version, namespace, name, text }) => {
  assert.equal(uuidOfName(namespace, name, version), text);
});

each("invalid", ({ scheme, text }) => {
  assert.throws(() => Scheme.of(scheme).parse(text), code("INVALID"));
});
