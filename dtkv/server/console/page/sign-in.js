// The form that asks for a token or a client key file.

import { key } from './api.js';
import { h } from './dom.js';

/** @param {string} problem why the last credential was refused, or empty */
export function signIn(problem) {
  const error = h('div');
  const complain = (/** @type {string} */ text) =>
    error.replaceChildren(h('p.error', { role: 'alert' }, text));
  const token = h('input', { type: 'password', autocomplete: 'off', placeholder: 'dtt_…' });
  const file = h('input', { type: 'file', onchange: () => take(() => key.take(file.files[0])) });

  /** @param {() => void | Promise<void>} keep */
  async function take(keep) {
    try {
      await keep();
    } catch (/** @type {any} */ failure) {
      complain(failure.message);
    }
  }

  if (problem) complain(problem);
  return h(
    'form.login.card',
    {
      onsubmit(/** @type {Event} */ event) {
        event.preventDefault();
        take(() => key.takeToken(token.value));
      },
    },
    h('h1', {}, 'Sign in'),
    h('p.dim', {}, 'Paste a token from "dtctl token new". It is kept until you close this tab.'),
    error,
    h('label', {}, 'Token', token),
    h('button.main', { type: 'submit' }, 'Sign in'),
    h('div.or', {}, 'or'),
    h('label', {}, 'Client key file', file),
  );
}
