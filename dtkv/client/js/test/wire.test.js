import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeMulti } from '@msgpack/msgpack';
import { curveKeyPair } from 'zeromq';
import { refusal } from '../src/core.js';
import { codes } from '../src/errors.js';
import { readKey } from '../src/key.js';
import { Writer, encode, replies, toBytes, toText } from '../src/wire.js';

/** @param {string} path in the repository */
const read = (path) => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');
const file = read('tests/transport/protocol_vectors.txt');

/** @type {{ name: string, kind: string, bytes: Buffer, text: string }[]} */
const vectors = [
  ...file.matchAll(/^name: (.*)\nkind: (.*)\nhex: ([^]*?)\n(?:read|id): +(.*)/gm),
].map(([, name, kind, hex, text]) => ({
  name,
  kind,
  bytes: Buffer.from(hex.replace(/\s/g, ''), 'hex'),
  text,
}));

/** Maps as they are written. @param {any} value @returns {any} */
function asMaps(value) {
  if (Array.isArray(value)) return value.map(asMaps);
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  return new Map(Object.entries(value).map(([key, item]) => [Number(key), asMaps(item)]));
}

test("requests are written as the protocol's examples", () => {
  const requests = vectors.filter(({ kind, text }) => kind === 'request' && !text.includes('"'));
  assert(requests.length > 30);
  for (const { name, bytes } of requests) {
    const writer = new Writer();
    for (const object of decodeMulti(bytes, { useBigInt64: true })) writer.value(asMaps(object));
    assert.deepEqual(writer.finish(), bytes, name);
  }
});

test("replies are read as the protocol's examples", () => {
  const all = vectors.filter(({ kind }) => kind === 'reply');
  assert(all.length > 20);
  for (const { name, bytes, text } of all) {
    const [{ id, code, index }] = replies(bytes);
    assert(text.startsWith(`[${id}, ${code}, ${index}, `), name);
  }
  const { leader, message } = [
    ...replies(/** @type {any} */ (vectors.find(({ name }) => name === 'reply-not-leader')).bytes),
  ][0];
  assert.deepEqual([leader, message], ['tcp://10.0.0.3:9332', 'not the leader of group 1']);
});

test('an error has the reason of its reply', () => {
  const [plain, reasoned] = replies(Buffer.from('94012e00c0' + '95022e00c08108cd010d', 'hex'));
  assert.deepEqual([refusal(plain, 't').reason, refusal(reasoned, 't').reason], [0, 269]);
});

test('numbers are exact or refused', () => {
  const numbers = [
    0,
    127,
    128,
    65535,
    65536,
    2 ** 32 - 1,
    2 ** 32,
    Number.MAX_SAFE_INTEGER,
    -1,
    2n ** 64n - 1n,
    -(2n ** 63n),
  ];
  for (const number of numbers) {
    const [back] = [...decodeMulti(encode(number), { useBigInt64: true })];
    assert.equal(BigInt(/** @type {any} */ (back)), BigInt(number));
  }
  for (const wrong of [0.5, 2 ** 53, NaN]) assert.throws(() => encode(wrong), RangeError);
  for (const wrong of [{}, () => 1, Symbol.iterator]) assert.throws(() => encode(wrong), TypeError);
});

test('names of any bytes come back as they were', () => {
  for (const bytes of [
    [],
    [0x61],
    [0xff, 0x00, 0x20],
    [0xc3, 0xa9],
    [0xc3],
    [0xf0, 0x9f, 0x98, 0x80, 0x80],
    [0xed, 0xb2, 0x80],
  ]) {
    assert.deepEqual([...toBytes(toText(Uint8Array.from(bytes)))], bytes);
  }
  assert.equal(toText(Buffer.from('é')), 'é');
  assert.throws(() => toBytes('\ud800'), TypeError);
});

test('a text is sent as its bytes', () => {
  for (const text of ['', 'a.b', '\x7f', '\x80', 'é', '😀', 'a\udcff', 'a'.repeat(300)]) {
    assert.deepEqual(encode(text), encode(toBytes(text)));
  }
});

test("each code has its name on the protocol's page", () => {
  const page = read('docs/internals/PROTOCOL.md');
  const table = page.slice(page.indexOf('## 6. Codes'), page.indexOf('## 7.'));
  const rows = [...table.matchAll(/\| (\d+) \| ([A-Z_]+) (?=\|)/g)].map(([, number, name]) => [
    name,
    Number(number),
  ]);
  assert(rows.length > 60);
  assert.deepEqual(
    Object.fromEntries(rows),
    Object.fromEntries(Object.entries(codes).filter(([, number]) => number < 128)),
  );
});

test("a client's key file is read, and nothing else", () => {
  const [own, newer, older] = [curveKeyPair(), curveKeyPair(), curveKeyPair()];
  const text = `# Secret
metadata
    cluster-key = "${newer.publicKey},${older.publicKey}"
    endpoints = "tcp://a:1,tcp://b:1"
curve
    public-key = "${own.publicKey}"
    secret-key = "${own.secretKey}"
`;
  const key = {
    ...own,
    clusterKeys: [newer.publicKey, older.publicKey],
    endpoints: ['tcp://a:1', 'tcp://b:1'],
  };
  assert.deepEqual(readKey(text), key);
  assert.throws(() => readKey(text.replace('cluster-key', 'other')), /no cluster-key/);
});
