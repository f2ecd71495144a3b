import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as protocol from '../src/protocol.js';
import { Watch } from '../src/watch.js';
import { World } from './world.js';

/** @import { Link } from '../src/nodes.js' */
/** @import { Asked } from './world.js' */

const READ = { operation: protocol.GET, write: false, timeout: 60000 };

/** Live nodes, whose replies arrive in order. Data (a value, or the start of a watch) takes `dataMs`. */
class Network extends World {
  dataMs = 0;
  sent = 0;
  arrived = 0;
  /** @type {Map<Link, { free: number, replies: [number, Asked][] }>} */ #wires = new Map();

  /** @param {number} nodes */
  constructor(nodes) {
    super(['tcp://a:1', 'tcp://b:1', 'tcp://c:1'].slice(0, nodes));
    this.run(1000);
  }

  /** No present connection delivers anything more. */
  swallow() {
    for (const wire of this.#wires.values()) wire.free = Infinity;
  }

  /** @param {number} ms */
  run(ms) {
    for (let passed = 0; passed < ms; passed += 50) {
      for (const link of this.opened.splice(0)) {
        this.#wires.set(link, { free: 0, replies: [] });
        this.core.nodes.connected(link);
      }
      for (const [link, wire] of this.#wires) {
        const { now } = this.core.alarms;
        for (const asked of this.framesOn(link).flat()) {
          const isData = [protocol.GET, protocol.WATCH_ADD].includes(asked.operation);
          if (isData) this.sent++;
          wire.free = Math.max(wire.free, now) + (isData ? this.dataMs : 0);
          wire.replies.push([wire.free, asked]);
        }
        for (const [due, asked] of wire.replies) if (link.up && due <= now) this.#reply(asked);
        wire.replies = wire.replies.filter(([due]) => due > now);
      }
      this.pass(50);
    }
  }

  /** @param {Asked} asked */
  #reply(asked) {
    const bodies = new Map([
      [protocol.WATCH_OPEN, [0, 5, 10000]],
      [protocol.WATCH_ADD, [[1, 0, 0, asked.group, []]]],
    ]);
    if ([protocol.GET, protocol.WATCH_ADD].includes(asked.operation)) this.arrived++;
    if (!this.greet(asked)) this.answer(asked, 0, { body: bodies.get(asked.operation) });
  }
}

test('a call keeps waiting if a second connection is made before the first', () => {
  const network = new Network(1);
  const { nodes } = network.core;
  const [link] = nodes.ups();
  nodes.twinOf(link);
  nodes.disconnected(link, 'lost');
  const { outcome } = network.submit(READ);
  network.run(3000);
  assert.equal(outcome.code, 0);
});

for (const nodes of [1, 3]) {
  test(`a read leaves swallowed connections to ${nodes} nodes, each time`, () => {
    const network = new Network(nodes);
    for (let turn = 0; turn < 3; turn++) {
      network.swallow();
      const { outcome } = network.submit(READ);
      network.run(nodes === 1 ? 3000 : 6000);
      assert.equal(outcome.code, 0);
    }
  });

  test(`a watch leaves swallowed connections to ${nodes} nodes, each time`, () => {
    const network = new Network(nodes);
    new Watch(network.core, 'app', {}, () => {});
    for (let turn = 0; turn < 3; turn++) {
      network.run(3000);
      network.swallow();
      network.arrived = 0;
      for (let ms = 0; ms < 6000 && !network.arrived; ms += 100) network.run(100);
      assert.equal(network.arrived, 1);
    }
  });

  for (const kind of ['read', 'watch']) {
    test(`a large ${kind} crosses a thin link from ${nodes} nodes at the second attempt`, () => {
      const network = new Network(nodes);
      network.dataMs = 30000;
      if (kind === 'read') network.submit(READ);
      else new Watch(network.core, 'app', {}, () => {});
      while (!network.arrived && network.sent < 3) network.run(50);
      assert.deepEqual([network.sent, network.arrived], [2, 1]);
    });
  }
}
