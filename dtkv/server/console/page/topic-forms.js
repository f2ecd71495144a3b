// The dialogs that add a topic and publish a message.

import { create, pathField, ttlField } from './actions.js';
import { h, tell } from './dom.js';
import { form } from './form.js';
import { count, shown } from './format.js';
import { write } from './write.js';

/** @param {string} directory where the path that is offered begins */
export function addTopic(directory) {
  const where = pathField('Path', 'topic', '', directory && shown(directory));
  where.input.pattern = '.*[^\\/.]';
  const keep = ttlField(undefined, 'Keep messages for', 'Any length of time', 86400000);
  const most = h('input', { type: 'number', min: 1, placeholder: 'No limit' });
  const fields = [where.elements, keep.element, h('label', {}, 'Size limit in MiB', most)];
  form('New topic', fields, 'Add', async () => {
    const path = where.path();
    const settings = { keep_ms: keep.ms(), max_bytes: most.value * 2 ** 20 };
    await create(`topics/${path}`, { json: settings }, 'topic');
    location.hash = `#/topics/${path}`;
  });
  const end = where.input.value.length;
  where.input.setSelectionRange(end, end);
}

/** @param {string} line */
function header(line) {
  const [, name, value] = /^([^:]+): ?(.*)$/.exec(line) ?? [];
  if (!name) throw new Error(`Write the header "${line}" as a name, a colon and a value.`);
  return { name, value };
}

/** @param {string} path of a topic, or with a slash at the end of a partitioned one @param {() => unknown} done */
export function publish(path, done) {
  const topic = path.replace(/\/$/, '');
  const value = h('textarea', { rows: 6, autofocus: true });
  const key = h('input', { placeholder: 'None' });
  const headers = h('textarea', { rows: 2, placeholder: 'name: value' });
  const fields = [
    h('label', {}, 'Value', value),
    h('label', {}, 'Key', key),
    h('label', {}, 'Headers, one on each line', headers),
  ];
  form(`Publish to ${shown(topic)}`, fields, 'Publish', async () => {
    const json = {
      value: value.value,
      key: key.value || null,
      headers: headers.value.split('\n').filter(Boolean).map(header),
    };
    const route = `${topic === path ? 'messages' : 'partitions'}/${topic}`;
    const { offset } = await write('POST', route, { json, adds: true });
    tell(offset === undefined ? 'Published.' : `Published at offset ${count(offset)}.`);
    done();
  });
}
