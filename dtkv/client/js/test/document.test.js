// Names and typed documents, without a node.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Document, find, valueOf } from '../src/document.js';
import { joinPath, op, splitPath, version } from '../src/index.js';

/** @param {string} path */
const load = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8'));
const cases = load('../../../../tests/clients/documents.json');

/** @param {Record<string, string | null>} keys */
function render(keys, document = new Document('')) {
  document.replace(new Map(Object.entries(keys)));
  return valueOf(document.render());
}

test('the shared names', () => {
  for (const { names, path } of cases.names) assert.equal(op.get(names).body[0], path);
  for (const { names, path } of [...cases.names, ...cases.split_only]) {
    assert.deepEqual(splitPath(path), names);
  }
  for (const wrong of ['ab', [undefined], [['a']], new Array(1)]) {
    assert.throws(() => joinPath(/** @type {any} */ (wrong)), TypeError);
  }
  assert.throws(() => splitPath('a..b'), TypeError);
});

test('the shared documents, each after each other', () => {
  const document = new Document('');
  for (const first of cases.documents) {
    for (const second of cases.documents) {
      for (const { about, keys, gives, fails, ordered } of [first, second]) {
        if (fails) assert.throws(() => render(keys, document), new RegExp(fails), about);
        else assert.deepEqual(render(keys, document), gives, about);
        if (!ordered) continue;
        assert.deepEqual(Object.keys(render(keys, document)), Object.keys(gives), about);
      }
    }
  }
});

/** Everything in a value is found by its names. @param {unknown} root @param {any} part @param {string[]} names */
function assertFound(root, part, names = []) {
  for (const [name, member] of part instanceof Object ? Object.entries(part) : []) {
    assertFound(root, member, [...names, name]);
  }
  for (const name of ['length', '99']) assert.equal(find(root, [...names, name]), undefined);
  assert.deepEqual(find(root, names), part);
}

test('a value that nobody has read outlasts invalid keys', () => {
  const document = new Document('');
  const all = /** @type {any[]} */ (cases.documents);
  for (const { keys, gives } of all.filter(({ fails }) => !fails)) {
    for (const invalid of all.filter(({ fails }) => fails)) {
      document.replace(new Map(Object.entries(keys)));
      const root = document.render();
      assert.throws(() => render({ first: null, 'first.x': '1', ...invalid.keys }, document));
      assertFound(root, gives);
    }
  }
});

test('changes and lookups build no directory', (t) => {
  const document = new Document('');
  const freeze = t.mock.method(Object, 'freeze');
  for (const name of ['b', '__proto__', 'a']) {
    document.set(`d.${name}`, name);
    assert.equal(find(document.render(), ['d', name]), name);
  }
  assert.equal(freeze.mock.callCount(), 0);
  assert.deepEqual(Object.keys(valueOf(document.render()).d), ['__proto__', 'a', 'b']);
});

test('the shared single keys', () => {
  for (const { about, path, keys, gives, fails } of cases.single_keys) {
    if (fails) assert.throws(() => render(keys, new Document(path)), new RegExp(fails), about);
    else assert.equal(render(keys, new Document(path)), gives, about);
  }
});

test('numbers that JSON lacks', () => {
  const keys = { a: '-inf', b: 'nan', c: '9007199254740993', '%types': '{"number":["a","b","c"]}' };
  assert.deepEqual(render(keys), { a: -Infinity, b: NaN, c: 9007199254740993n });
  for (const wrong of [[NaN], new Map(), undefined]) {
    assert.throws(() => op.putJson('k', wrong), TypeError);
  }
});

test('values are frozen and share what has not changed', () => {
  const document = new Document('');
  const [old, now] = ['1', '2'].map((x) => render({ 'a.x': '1', 'b.x': x }, document));
  assert.equal(old.a, now.a);
  assert.throws(() => (old.b.x = '3'), TypeError);
  assert.deepEqual([old.b.x, now.b.x], ['1', '2']);
});

test('the version is that of the package', () => {
  assert.equal(version, load('../package.json').version);
});
