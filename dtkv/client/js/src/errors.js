// Result codes of the protocol, and the errors that carry them.

import { table } from './code_table.js';

/** Numbers of the codes by name. @type {Record<string, number>} */
export const codes = Object.fromEntries(table.map(([number, name]) => [name, number]));
const byNumber = new Map(table.map(([number, name, text]) => [number, { name, text }]));

/** The options that help. @type {Record<string, string>} */
const HINTS = {
  IS_TEMP_NODE:
    '; put with "ttl" or "owned" renews it, "keepTtl" changes only its value, and "convert" makes it permanent',
  NOT_TEMP_NODE:
    '; put with "ttl" or "owned" makes it temporary if you add "convert" and leave out "keepTtl"; without "ttl" and "owned", it stays permanent',
  NOT_OWNER:
    '; another session owns it: put with "takeOver" replaces an owner of the same principal; if you gave that option, the owner is another principal',
  UNDER_TEMP_DIR: '; leave out "ttl" and "owned", because it expires with that directory',
};

/** What a node or the client refused. Nothing happened, unless it is an OutcomeUnknownError. */
export class DongtingError extends Error {
  /**
   * @param {number} number of the code
   * @param {string} [details] what was wrong in this case
   * @param {ErrorOptions & { reason?: number }} [options]
   */
  constructor(number, details, options) {
    const { name, text } = byNumber.get(number) ?? {
      name: `CODE_${number}`,
      text: `code ${number}`,
    };
    const message = details && details !== text ? `${text}: ${details}` : text;
    super(message + ((details && HINTS[name]) || ''), options);
    this.name = 'DongtingError';
    this.code = name;
    this.number = number;
    this.reason = options?.reason ?? 0;
  }
}

/** A write that may or may not have happened. Read, to know. */
export class OutcomeUnknownError extends DongtingError {
  /** @param {string} [details] @param {ErrorOptions & { reason?: number }} [options] */
  constructor(details, options) {
    super(codes.OUTCOME_UNKNOWN, details, options);
    this.name = 'OutcomeUnknownError';
  }
}

/** Messages were deleted before a reader got them. */
export class TrimmedError extends DongtingError {
  /** @param {string} details @param {number} missed how many */
  constructor(details, missed) {
    super(codes.TRIMMED, details);
    this.name = 'TrimmedError';
    this.missed = missed;
  }
}

/** A part of a batch for a partitioned topic was or may have been published. */
export class PartlyPublishedError extends OutcomeUnknownError {
  /** @param {string} details @param {(import('../index.js').Published | Error)[]} results by message */
  constructor(details, results) {
    super(details);
    this.name = 'PartlyPublishedError';
    this.results = results;
  }
}

/** Make an error say which partition it is about. A node's own message may not. @template T @param {T} error @param {string} path */
export function naming(error, path) {
  if (error instanceof DongtingError && !error.message.endsWith(`: ${path}`)) {
    error.message += `: ${path}`;
  }
  return error;
}
