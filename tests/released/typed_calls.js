// usage: node typed_calls.js RELEASED-PACKAGE TODAYS-PACKAGE ENDPOINT
//
// Derives calls of `store` and `op` from a release's declarations, and fails if today's package refuses the arguments
// of one that the release accepted. The calls go to closed stores, which check the arguments and send nothing.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { inspect } from 'node:util';

const [released, today, endpoint] = process.argv.slice(2);
const ts = createRequire(`${released}/`)('typescript/sync');

// Refusals that are on purpose, and have an upgrade step in the changelog.
/** @type {RegExp[]} */
const CORRECTED = [];

// The compiler gives the types of these values, and running the function gives the values.
const PROBE = `
/** @param {import('./index.js').Store<string>} store */
export async function results(store) {
  const put = await store.put('d.k', '1', { previous: true });
  const [stat, replaced] = [await store.stat('d.k'), await store.compareAndSet('d.k', { value: '1' }, '2')];
  const watch = store.watch('d.k', { initial: true });
  const [change, item] = [await watch.next(), await store.list('d', { meta: true }).next()];
  if (!stat || !replaced || change.done || change.value.type !== 'put' || item.done) throw new Error('no result');
  return {
    put, stat, replaced, change: change.value, item: item.value,
    range: await store.removeRange('d', { prefix: 'k' }),
    outcome: await store.transaction({}),
    lock: await store.lock('l'),
    holder: (await store.holders('l'))[0],
    controller: new AbortController(),
  };
}
/** @param {import('./index.js').Options} options @param {typeof import('./index.js').op} op */
export function more(options, op) {}
`;

writeFileSync(`${released}/probe.js`, PROBE);
const compiler = new ts.API({ cwd: released });
const program = compiler.createProgram([`${released}/probe.js`], {
  allowJs: true,
  strict: true,
  types: ['node'],
  typeRoots: [`${released}/node_modules/@types`],
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ESNext,
  lib: ['lib.esnext.d.ts'],
});
const { checker } = program.getProject();
const typeOf = (symbol) => checker.getTypeOfSymbol(symbol);
const [resultsSignature, moreSignature] = program
  .getSourceFile(`${released}/probe.js`)
  .statements.map((statement) => checker.getSignatureFromDeclaration(statement));
const resultTypes = checker.getAwaitedType(resultsSignature.getReturnType()).getProperties();
const [optionsType, opType] = moreSignature.getParameters().map(typeOf);
const OPERATION = Symbol('an operation of the package under test');

/** Values of a type. The first one is the most ordinary. */
function samples(type, depth = 0, name = '') {
  const is = (flags) => type.flags & flags;
  const { TypeFlags } = ts;
  if (name === 'encoding') return ['utf8', undefined];
  if (type.isUnionType()) {
    const all = type.getTypes().flatMap((each) => samples(each, depth));
    return [...all.filter(Boolean), ...all.filter((value) => !value)];
  }
  if (is(TypeFlags.Undefined)) return [undefined];
  if (is(TypeFlags.Null)) return [null];
  if (is(TypeFlags.Never)) return [];
  if (type.isLiteralType()) return [type.value];
  if (is(TypeFlags.Number)) return name === 'timeout' ? [1000, 0, 0.5, -1, Infinity] : [1000, 0];
  if (is(TypeFlags.BigInt)) return [1n];
  if (!is(TypeFlags.Object | TypeFlags.Intersection)) return ['k'];
  const special = {
    Uint8Array: [new Uint8Array([107])],
    AbortSignal: [new AbortController().signal],
    Date: [new Date(1e12)],
    Operation: [OPERATION],
    Iterable: [[['k', 'v']], new Map([['k', 'v']])],
  };
  const typeName = type.getSymbol()?.name;
  if (Object.hasOwn(special, typeName)) return special[typeName];
  if (type.getCallSignatures().length) return [() => {}];
  if (checker.isArrayType(type)) {
    return [...samples(checker.getTypeArguments(type)[0], depth).map((item) => [item]), []];
  }
  return type.getStringIndexType() ? [{ k: 'v' }] : objectSamples(type, depth);
}

/** The least object of a type, that with each value of one member, and that with any two optional members. */
function objectSamples(type, depth) {
  if (depth > 2) return [];
  const members = type.getProperties().map((member) => ({
    name: member.name,
    isOptional: member.flags & ts.SymbolFlags.Optional,
    values: samples(typeOf(member), depth + 1, member.name),
  }));
  const usual = (some) => Object.fromEntries(some.map(({ name, values }) => [name, values[0]]));
  const least = usual(members.filter(({ isOptional }) => !isOptional));
  const optional = depth ? [] : members.filter(({ isOptional }) => isOptional);
  return [
    least,
    ...members.flatMap(({ name, values }) => values.map((value) => ({ ...least, [name]: value }))),
    ...optional.flatMap((one, i) =>
      optional.slice(i + 1).map((other) => ({ ...least, ...usual([one, other]) })),
    ),
  ];
}

/** Lists of arguments, in each of which one argument varies. */
function* argumentLists(signature, results) {
  const choices = signature.getParameters().map((parameter) => {
    const type = typeOf(parameter);
    const fits = (other) => checker.isTypeAssignableTo(other, type);
    return [
      ...samples(type),
      ...(parameter.name === 'options' && fits(optionsType) ? samples(optionsType) : []),
      ...resultTypes.filter((each) => fits(typeOf(each))).map(({ name }) => results[name]),
    ];
  });
  const usual = choices.map(([first]) => first);
  for (const [place, values] of choices.entries()) {
    for (const value of values) yield usual.with(place, value);
  }
}

/** The closed store and the operations of a package, and real results. */
async function load(folder) {
  const { connect, op } = await import(`${folder}/src/index.js`);
  const store = await connect(endpoint, { encoding: 'utf8', timeout: 60000 });
  const results = await (await import(`${released}/probe.js`)).results(store);
  await store.close();
  return { store, op, results };
}

function withOperations(value, op) {
  if (value === OPERATION) return op.get('k');
  if (Array.isArray(value)) return value.map((item) => withOperations(item, op));
  if (value?.constructor !== Object) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, withOperations(item, op)]),
  );
}

/** The message with which a package refuses the arguments of a call; undefined if it accepts them. */
async function refusal(version, owner, name, given) {
  try {
    const result = await version[owner][name](...withOperations(given, version.op));
    await result?.next?.();
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) return error.message;
  }
  return undefined;
}

const [before, now] = [await load(released), await load(today)];
const broken = new Map(); // One call for each message.
let accepted = 0;
const owners = { store: typeOf(resultsSignature.getParameters()[0]), op: opType };
for (const [owner, type] of Object.entries(owners)) {
  for (const member of type.getProperties()) {
    const { name } = member;
    if (name === 'on' || name.startsWith('__@')) continue;
    for (const signature of typeOf(member).getCallSignatures()) {
      for (const given of argumentLists(signature, now.results)) {
        if (await refusal(before, owner, name, given)) continue;
        accepted++;
        const why = await refusal(now, owner, name, given);
        if (!why) continue;
        const shown = inspect(given, { depth: 4, breakLength: Infinity, compact: true });
        const call = `${owner}.${name}(${shown.slice(2, -2)})`;
        if (!CORRECTED.some((pattern) => pattern.test(why))) broken.set(why, `${call}: ${why}`);
      }
    }
  }
}
compiler.close();
for (const refused of broken.values()) console.log(refused);
assert.equal(broken.size, 0, 'calls are refused');
assert.ok(accepted > 2000, `the release accepted only ${accepted} calls`);
console.log(`${accepted} calls`);
