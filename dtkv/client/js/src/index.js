export {
  DongtingError,
  OutcomeUnknownError,
  PartlyPublishedError,
  TrimmedError,
  codes,
} from './errors.js';
export { joinPath, splitPath } from './names.js';
export * as op from './op.js';
export { WISHED } from './operations.js';
export * as reasons from './reasons.js';
export { connect } from './store.js';

export const version = '0.8.0';
