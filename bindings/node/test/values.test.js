// The calls that users of the packages uuid and ulid know.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import idgen from "idgen";
import * as web from "idgen/web";
import lodash from "lodash";
import { code, newFolder } from "./support.js";

const { fromBytes, isValid, parseTypeid, timeOf, toBytes, typeid, ulid, uuid7 } = idgen;
// RFC 9562, appendix A.
const time = new Date("2022-02-22T19:22:22Z");
const v1 = "c232ab00-9414-11ec-b3c8-9f6bdeced846";

test("an id gets the time that is given", () => {
  assert.match(uuid7({ msecs: time.getTime() }), /^017f22e2-79b0-7/);
  assert.deepEqual([timeOf(ulid(time.getTime())), timeOf(uuid7(time))], [time, time]);
  assert.equal(new Set(Array.from({ length: 1000 }, () => ulid(time))).size, 1000);
  for (const wrong of [-1, Number.NaN, 2 ** 48, { msecs: "now" }, { random: new Uint8Array(16) }]) {
    assert.throws(() => uuid7(wrong), code("INVALID"));
  }
});

test("a character is not mistaken for the digit in its lowest byte", () => {
  // U+0131 ends in the byte of the digit 1.
  const id = uuid7(time);
  assert.ok(isValid(id) && isValid("1", "snowflake"));
  assert.ok(!isValid(id.replace("1", "\u0131")) && !isValid("\u0131", "snowflake"));
  assert.throws(() => timeOf("\u0131", "snowflake"), /\u0131/);
});

test("a long string or array is read whole, or refused", () => {
  const prefix = "a".repeat(63);
  const id = uuid7(time);
  const scheme = idgen.Scheme.of("uuid-v7");
  assert.equal(scheme.parsePrefixed(scheme.formatPrefixed(prefix, id), prefix), id);

  for (let length = 37; length < 200; length++) {
    assert.ok(!isValid(id.padEnd(length, "\0")), String(length));
    assert.throws(() => fromBytes(new Uint8Array(length)), new RegExp(`found ${length}$`));
  }
});

test("bytes and inspections share no memory between calls", () => {
  const [first, second] = [uuid7(time), uuid7(time)];
  const bytes = [toBytes(first), toBytes(second)];
  const found = idgen.Scheme.of("uuid-v7").inspect(first);
  idgen.Scheme.of("twitter").inspect("1541815603606036480");

  assert.deepEqual(bytes.map(fromBytes), [first, second]);
  assert.deepEqual(found, idgen.Scheme.of("uuid-v7").inspect(first));
});

test("the arguments of a callback are no time", () => {
  const made = [ulid(), ...[5, 4].map(ulid), ...Array.from({ length: 2 }, ulid), ulid({ seq: 1 })];
  assert.deepEqual([...made].sort(), made);
});

test("a lone index is no time, but a Date or an option can name the first day of 1970", () => {
  for (const make of [uuid7, ulid, web.uuid7, web.ulid]) {
    const made = [make(), ...lodash.times(3, make), make(86_399_999)];
    assert.deepEqual([...made].sort(), made);
    const early = [make({ msecs: 0 }), make(new Date(2)), make(86_400_000)];
    assert.deepEqual(early.map(timeOf).map(Number), [0, 2, 86_400_000]);
  }
});

test("conversions can be passed as callbacks", () => {
  const { encode, decode } = new idgen.PublicIds("order", { keys: "0123456789abcdef".repeat(4) });
  assert.deepEqual(["7", "8"].map(encode).map(decode), ["7", "8"]);
  assert.deepEqual([v1, v1].map(toBytes).map(fromBytes), [v1, v1]);
});

test("each time of a list gets its own id", () => {
  const times = [time, new Date("1999-01-01")];
  for (const make of [uuid7, ulid, web.uuid7, web.ulid]) {
    assert.deepEqual(times.map(make).map(timeOf), times);
    assert.deepEqual(times.map(Number).map(make).map(timeOf), times);
  }
});

test("a time in another form is refused, but a row with a timestamp is no time", () => {
  const others = [
    "2020-01-01",
    5n,
    { time },
    { timestamp: 5 },
    { epochMilliseconds: 5 },
    Object(5),
  ];
  for (const make of [uuid7, ulid, web.uuid7, web.ulid]) {
    for (const other of others) {
      assert.throws(() => make(other), code("INVALID"));
      assert.throws(() => [other].map(make), code("INVALID"));
    }
    assert.ok(timeOf(make({ timestamp: time, item: "pen" })) > time);
    assert.ok(timeOf(make({ time, item: "pen" })) > time);
  }
});

test("every call reads the same kinds of time", () => {
  const instant = Temporal.Instant.fromEpochMilliseconds(time.getTime());
  const zoned = instant.toZonedDateTimeISO("Asia/Tokyo");
  const ulids = idgen.Scheme.of("ulid");
  const range = ulids.between(new Date(0), time);

  for (const given of [time.getTime(), instant, zoned]) {
    for (const make of [uuid7, ulid, web.uuid7, web.ulid]) {
      assert.deepEqual([make(given), make({ msecs: given })].map(timeOf), [time, time]);
    }
    assert.deepEqual(timeOf(ulids.at(given)), time);
    assert.deepEqual(ulids.between(0, given), range);
  }
  for (const make of [uuid7, web.uuid7, (from) => ulids.between(from, time)]) {
    assert.throws(() => make(zoned.toPlainDateTime()), code("INVALID"));
  }
});

test("a range keeps the nanoseconds of an instant", () => {
  const from = Temporal.Instant.fromEpochNanoseconds(1_645_557_742_000_000_007n);
  const { first, last } = idgen.Scheme.of("nano128", { bigint: true }).between(
    from,
    from.add({ nanoseconds: 1 }),
  );
  assert.deepEqual([first >> 64n, last >> 64n], [from.epochNanoseconds, from.epochNanoseconds]);
});

test("the least and the greatest UUID have no time", () => {
  for (const id of [
    "00000000-0000-0000-0000-000000000000",
    "ffffffff-ffff-ffff-ffff-ffffffffffff",
  ]) {
    assert.throws(() => timeOf(id), /has no time/);
    assert.throws(() => web.timeOf(id), /has no time/);
  }
});

test("a string without UTF-8 is refused, and bytes are hashed as they are", async () => {
  assert.throws(() => idgen.uuidOfName("dns", "tea\ud83c"), /unpaired surrogate/);
  await assert.rejects(
    idgen.Ids.open("snowflake", { store: `${newFolder()}/tea\ud83c` }),
    /unpaired surrogate/,
  );
  assert.equal(isValid("tea\ud83c", "ulid"), false);

  assert.equal(idgen.uuidOfName("dns", "tea🍵"), idgen.uuidOfName("dns", Buffer.from("tea🍵")));
  assert.notEqual(
    idgen.uuidOfName("dns", Uint8Array.of(0xfe)),
    idgen.uuidOfName("dns", Uint8Array.of(0xff)),
  );
});

test("a buffer is refused", () => {
  assert.throws(() => idgen.uuid4(undefined, Buffer.alloc(16)), code("INVALID"));
});

test("times, versions, validity and bytes", () => {
  assert.deepEqual([timeOf(v1), idgen.uuidVersion(v1)], [time, 1]);
  assert.deepEqual([v1, `${v1}0`, null, ulid()].filter(isValid), [v1]);
  assert.deepEqual([isValid(v1, "uuid-v7"), isValid(ulid(), "ulid")], [false, true]);
  assert.equal(Buffer.from(toBytes(v1)).toString("hex"), v1.replaceAll("-", ""));
  assert.equal(fromBytes(toBytes(v1)), v1);
  assert.equal(fromBytes(toBytes(42n, "snowflake"), "snowflake"), "42");
});

test("the TypeID of the specification", () => {
  const [text, uuid] = [
    "prefix_01h455vb4pex5vsknk084sn02q",
    "01890a5d-ac96-774b-bcce-b302099a8057",
  ];
  assert.deepEqual([typeid("prefix", uuid), parseTypeid(text)], [text, { prefix: "prefix", uuid }]);
  assert.throws(() => parseTypeid(text, "order"), code("INVALID"));
});

test("a restore drops buffered numbers", async () => {
  const numbers = await idgen.Sequence.open("n", { store: newFolder(), createAt: 1 });
  await numbers.next();
  idgen.afterRestore();
  assert.ok(Number(await numbers.next()) > 2);
});

test("the reference texts of public ids", () => {
  for (const { keys, prefix, scheme, id, text } of JSON.parse(
    readFileSync(process.env.IDGEN_TEST_VECTORS),
  ).public) {
    const ids = new idgen.PublicIds(prefix, { scheme, keys });
    assert.deepEqual([ids.encode(id), ids.decode(text)], [text, id]);
    assert.throws(() => ids.decode(`${text}0`), { message: "not a valid public id" });
  }
  assert.throws(() => new idgen.PublicIds("order"), /IDGEN_PUBLIC_KEYS/);
});
