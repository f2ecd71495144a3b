// The editor for values: CodeMirror, with a choice of language, and checks by the node's own parsers.

import { post } from './api.js';
import { h } from './dom.js';

/** The name and the CodeMirror mode of each format. @type {Record<string, [string, any]>} */
const FORMATS = {
  text: ['Plain text', null],
  json: ['JSON', { name: 'javascript', json: true }],
  yaml: ['YAML', 'yaml'],
  toml: ['TOML', 'toml'],
};
const CHECK_AFTER_MS = 300;

/** @type {Promise<any> | null} */
let loading = null;

/** @param {string} tag @param {Record<string, string>} properties */
const loadFile = (tag, properties) =>
  new Promise((onload, onerror) => {
    document.head.append(h(tag, { ...properties, onload, onerror }));
  });

/** The library is large, so it is loaded for the first editor, and again only if that failed. */
function loadLibrary() {
  loading ??= Promise.all([
    loadFile('link', { rel: 'stylesheet', href: 'codemirror.css' }),
    loadFile('link', { rel: 'stylesheet', href: 'editor.css' }),
    loadFile('script', { src: 'codemirror.js' }),
  ]).then(
    () => /** @type {any} */ (window).CodeMirror,
    () => {
      loading = null;
      throw new Error('The editor could not be loaded, because this node is not responding.');
    },
  );
  return loading;
}

/** A value's format, by the ending of its name or else by its content. @param {string} name @param {string} text */
function guessFormat(name, text) {
  const ending = /(?:^|\.|%2E|%252E)(json|ya?ml|toml)$/i.exec(name)?.[1].toLowerCase();
  const start = text.slice(0, 4096);
  if (ending) return ending === 'yml' ? 'yaml' : ending;
  if (/^\[[\w.-]+\]\r?\n/m.test(start) || /^[\w-]+ = ["'[\d].*\r?\n/m.test(start)) return 'toml';
  if (/^\s*(\{\s*["}]|\[\s*[-"{[\]\d])/.test(start)) return 'json';
  return /^[\w-]+:( .*)?\r?\n./m.test(start) ? 'yaml' : 'text';
}

/**
 * How to split and join a text so that its line ends stay as they are. If they are mixed, only LF
 * ends a line, and each CR is shown as a character.
 * @param {string} text
 */
function lineEnds(text) {
  if (!text.includes('\r')) return { split: null, join: '\n' };
  const isMixed = /\r(?!\n)|(?<!\r)\n/.test(text);
  return isMixed ? { split: '\n', join: '\n' } : { split: null, join: '\r\n' };
}

/**
 * An editor. A failed check is shown, but does not prevent saving: a value may be any text.
 * @param {{ name: string, text: string, label: string, onChange: (text: string) => void, onSave: () => void }} options
 */
export async function createEditor({ name, text, label, onChange, onSave }) {
  const CodeMirror = await loadLibrary();
  const area = h('div');
  const verdict = h('span.check', { role: 'status' });
  const chooser = h(
    'select',
    { 'aria-label': 'Format', onchange: () => chooseFormat() },
    Object.entries(FORMATS).map(([value, [title]]) => h('option', { value }, title)),
  );
  let ends = lineEnds(text);
  const editor = new CodeMirror(area, {
    value: text,
    lineSeparator: ends.split,
    lineNumbers: true,
    lineWrapping: true,
    theme: 'dongting',
    screenReaderLabel: label,
    // Tab moves the focus, so that the keyboard can leave the editor.
    extraKeys: {
      Tab: false,
      'Shift-Tab': false,
      'Ctrl-S': () => onSave(),
      'Cmd-S': () => onSave(),
    },
  });
  const currentText = () => /** @type {string} */ (editor.getValue(ends.join));
  let checks = 0; // Counts the changes, so that a late answer is dropped.
  /** @type {any} */
  let markedLine = null;

  /** @param {number} number */
  async function check(number) {
    if (number !== checks || chooser.value === 'text') return;
    const result = await post('check', { format: chooser.value, text: currentText() }).catch(
      (error) => ({ failure: error.message }),
    );
    if (number !== checks) return;
    if (result.failure) {
      verdict.textContent = `Not checked: ${result.failure}`;
    } else if (result.valid) {
      verdict.textContent = `Valid ${FORMATS[chooser.value][0]}`;
      verdict.classList.add('valid');
    } else {
      verdict.textContent = `${result.line ? `Line ${result.line}: ` : ''}${result.cause}`;
      verdict.classList.add('invalid');
      if (result.line) markedLine = editor.addLineClass(result.line - 1, 'background', 'invalid');
    }
  }

  function checkSoon() {
    if (markedLine) editor.removeLineClass(markedLine, 'background', 'invalid');
    markedLine = null;
    verdict.textContent = '';
    verdict.className = 'check';
    setTimeout(check, CHECK_AFTER_MS, ++checks);
  }

  function chooseFormat() {
    editor.setOption('mode', FORMATS[chooser.value][1]);
    checkSoon();
  }

  chooser.value = guessFormat(name, text);
  chooseFormat();
  editor.on('change', (/** @type {any} */ _editor, /** @type {any} */ change) => {
    checkSoon();
    if (change.origin !== 'setValue') onChange(currentText());
  });
  // CodeMirror measures its text, which it cannot do before it is shown.
  new ResizeObserver(() => editor.refresh()).observe(area);
  return {
    element: h('div.editor', {}, area, h('div.editor-status', {}, verdict, chooser)),
    text: currentText,
    /** Replace the text without calling onChange. @param {string} next */
    setText(next) {
      ends = lineEnds(next);
      editor.setOption('lineSeparator', ends.split);
      editor.setValue(next);
    },
    focus: () => editor.focus(),
  };
}
