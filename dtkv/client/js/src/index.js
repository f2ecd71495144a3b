export { DongtingError, OutcomeUnknownError, codes } from './errors.js';
export * as op from './operations.js';
export { WISHED } from './operations.js';
export { connect } from './store.js';
