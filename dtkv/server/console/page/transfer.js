// Import a file into a directory, and export a directory as a file.

import { pathField } from './actions.js';
import { ask, parse } from './api.js';
import { download, h, tell } from './dom.js';
import { UNDO_ADVICE, changeList, form, preview } from './form.js';
import { shown, unescaped } from './format.js';
import { write } from './write.js';

/** Each format, with the ending of an exported file and the names of its files. The last match wins. */
const FORMATS = {
  json: { ending: 'json', files: /\.json$/ },
  jsonc: { ending: 'jsonc', files: /\.jsonc$|^([jt]sconfig|appsettings).*\.json$/ },
  yaml: { ending: 'yaml', files: /\.ya?ml$/ },
  toml: { ending: 'toml', files: /\.toml$/ },
  env: { ending: 'env', files: /\.env$|^\.env\.(?!json$|ya?ml$|toml$)/ },
  properties: { ending: 'properties', files: /\.properties$/ },
  'plain-ini': { ending: 'ini', files: /\.ini$/ },
  ini: { ending: 'ini', files: /\.ini$/ },
  php: { ending: 'php.ini', files: /(^|\.)(php|user)\.ini(-|$)/ },
  mysql: { ending: 'cnf', files: /\.cnf$|^my\.ini$/ },
  systemd: { ending: 'service', files: /\.(service|socket|timer|target|mount|path|slice)$/ },
  consul: { ending: 'consul.json', files: /(^|\.)consul\.json$/ },
  etcd: { ending: 'etcd.json', files: /(^|\.)etcd\.json$/ },
};

const profileField = () => h('input', { placeholder: 'Optional, as in prod,eu' });

/** @param {HTMLInputElement} field */
const profileParameter = (field) => field.value && `&profile=${encodeURIComponent(field.value)}`;

const formatField = () =>
  h(
    'select',
    {},
    Object.keys(FORMATS).map((value) => h('option', { value }, value)),
  );

/** @param {string} directory */
const titled = (directory) => (directory ? shown(directory.slice(0, -1)) : 'all keys');

/** @param {string} directory */
export function exportDirectory(directory) {
  const format = formatField();
  const profile = profileField();
  const plain = h('input', { type: 'checkbox' });
  const fields = [
    h('label', {}, 'Format', format),
    h('label', {}, plain, 'Write all values as text'),
    h('label', {}, 'Spring profiles', profile),
    h('p.dim', {}, 'Temporary keys, locks and topics are left out. Secret values are included.'),
  ];
  form(`Export ${titled(directory)}`, fields, 'Export', async () => {
    const answer = await ask(
      'GET',
      `documents/${directory}?format=${format.value}&no_types=${plain.checked}${profileParameter(profile)}`,
    );
    const { ending } = FORMATS[/** @type {keyof typeof FORMATS} */ (format.value)];
    const name = unescaped(directory.split('/').at(-2) ?? 'keys');
    download(`${name}.${ending}`, answer.data);
  });
}

/** Choose a file, see what it would change, and apply exactly that. @param {string} directory */
export function importFile(directory) {
  const format = formatField();
  const profile = profileField();
  const where = pathField('Subdirectory, if any', 'directory', directory, '', false);
  const expand = h('input', { type: 'checkbox' });
  const prune = h('input', { type: 'checkbox' });
  const ordered = h('input', { type: 'checkbox' });
  const file = h('input', {
    type: 'file',
    required: true,
    onchange() {
      const name = file.files[0]?.name.toLowerCase() ?? '';
      for (const [value, { files }] of Object.entries(FORMATS)) {
        if (files.test(name)) format.value = value;
      }
    },
  });
  const fields = [
    h('label', {}, 'File', file),
    where.elements,
    h('label', {}, 'Format', format),
    h('label', {}, prune, 'Remove the keys that the file lacks'),
    h('label', {}, ordered, 'Keep the order of sorted names too, so that new keys come last'),
    h('label', {}, expand, 'In a .env file, expand references to variables'),
    h('label', {}, 'Spring profiles', profile),
    h('p.dim', {}, UNDO_ADVICE),
  ];
  form(`Import into ${titled(directory)}`, fields, 'Show changes', async () => {
    const body = await file.files[0].arrayBuffer();
    const options = `prune=${prune.checked}&keep_order=${ordered.checked}&expand=${expand.checked}${profileParameter(profile)}`;
    const path = where.path().replace(/\/$/, '');
    const url = `documents/${path}?format=${format.value}&${options}&root=${!path}`;
    const message = h('input', { maxLength: 1024, placeholder: 'Optional' });
    await preview(async () => {
      const plan = parse((await ask('PUT', `${url}&dry_run`, { body })).data);
      if (plan.changes.length === 0) return void tell('The directory already matches this file.');
      const apply = async () => {
        const why = message.value && `&message=${encodeURIComponent(message.value)}`;
        await write('PUT', `${url}&expect=${plan.token}${why}`, { body });
        tell('Imported.');
        location.hash = `#/keys/${path && `${path}/`}`;
      };
      const content = [h('label', {}, 'Message for the log', message), changeList(plan)];
      return { title: 'Apply these changes?', content, verb: 'Apply', apply };
    });
  });
}
