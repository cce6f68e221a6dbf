import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import idgen, { Ids, PublicIds, parseTypeid, Scheme, typeid, uuidOfName } from "idgen";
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
  if (time !== null) {
    assert.deepEqual(Scheme.of(scheme).timeOf(text), time);
  }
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
  assert.equal(Scheme.of(scheme).isValid(text), false);
});

each("bytes", ({ scheme, number, hex }) => {
  const numbers = Scheme.of(scheme, { bigint: true });
  assert.equal(numbers.toBytes(BigInt(number)).toHex(), hex);
  assert.equal(numbers.fromBytes(Uint8Array.fromHex(hex)), BigInt(number));
});

each("prefixed", ({ scheme, prefix, number, text }) => {
  const numbers = Scheme.of(scheme, { bigint: true });
  assert.equal(numbers.formatPrefixed(prefix, BigInt(number)), text);
  assert.equal(numbers.parsePrefixed(text, prefix), BigInt(number));
  assert.equal(Scheme.of(scheme).parsePrefixed(text, prefix), numbers.format(BigInt(number)));
});

each("invalid_prefixed", ({ scheme, prefix, text }) => {
  assert.throws(() => Scheme.of(scheme).parsePrefixed(text, prefix), code("INVALID"));
});

each("typeids", ({ prefix, uuid, text }) => {
  assert.equal(typeid(prefix, uuid), text);
  assert.deepEqual(parseTypeid(text), { prefix, uuid });
});

each("invalid_public", ({ keys, prefix, scheme, text }) => {
  assert.throws(() => new PublicIds(prefix, { scheme, keys }).decode(text), code("INVALID"));
});

test("the package has each listed call", () => {
  const list = join(process.env.IDGEN_TEST_VECTORS, "../calls.json");
  const { calls } = JSON.parse(readFileSync(list, "utf8"));
  const names = Object.values(calls).flatMap(({ node }) => (node.missing ? [] : node));
  assert.ok(names.length > 0);

  // `generate` is a property of each handle.
  const instances = { Ids: Ids.forTest("ulid", 0) };
  for (const name of names) {
    const [owner, method] = name.split(".");
    const exported = idgen[owner];
    const instance = instances[owner] ?? exported?.prototype;
    const found = method === undefined ? exported : (exported?.[method] ?? instance?.[method]);
    assert.equal(typeof found, "function", name);
  }
});
