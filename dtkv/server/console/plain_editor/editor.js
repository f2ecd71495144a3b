// The editor of a build without CodeMirror: a text area with the methods that page/editor.js calls.

/* global window, document */

window.CodeMirror = class {
  /** @param {HTMLElement} parent @param {Record<string, any>} options */
  constructor(parent, options) {
    this.options = options;
    this.area = parent.appendChild(document.createElement('textarea'));
    this.area.spellcheck = false;
    this.area.setAttribute('aria-label', options.screenReaderLabel);
    this.area.oninput = () => this.onChange?.(this, { origin: 'input' });
    this.area.onkeydown = (event) => {
      if (event.key !== 's' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      options.extraKeys['Ctrl-S']();
    };
    this.setValue(options.value);
  }

  /** A text area turns CR into LF, so a CR that must stay is shown as an unused symbol. @param {string} text */
  setValue(text) {
    let code = 0x240d;
    while (text.includes(String.fromCodePoint(code))) code++;
    this.returnSymbol = this.options.lineSeparator ? String.fromCodePoint(code) : '\r';
    this.area.value = text.replaceAll('\r', this.returnSymbol);
    this.onChange?.(this, { origin: 'setValue' });
  }

  /** @param {string} lineEnd */
  getValue(lineEnd) {
    return this.area.value.replaceAll('\n', lineEnd).replaceAll(this.returnSymbol, '\r');
  }

  /** @param {string} name @param {any} value */
  setOption(name, value) {
    this.options[name] = value;
  }

  /** @param {'change'} _event @param {Function} listener */
  on(_event, listener) {
    this.onChange = listener;
  }

  focus() {
    this.area.focus();
  }

  addLineClass() {}

  refresh() {}
};
