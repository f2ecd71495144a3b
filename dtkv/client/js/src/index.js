export {
  DongtingError,
  OutcomeUnknownError,
  PartlyPublishedError,
  TrimmedError,
  codes,
} from './errors.js';
export * as op from './op.js';
export { WISHED } from './operations.js';
export { connect } from './store.js';
