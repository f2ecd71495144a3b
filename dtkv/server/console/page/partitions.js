// Finds the partitioned topics in a list of topics.

import { get } from './api.js';
import { parent } from './format.js';

/** NaN unless a partition can have the topic's name. @param {any} topic */
const numberOf = ({ name }) => (/^(0|[1-9]\d{0,2})$/.test(name) ? Number(name) : NaN);

/**
 * The number of partitions of each directory that may have some. It is 0 if the directory is
 * ordinary or cannot be read, and its topics are then shown one by one.
 * @param {any[]} topics @param {AbortSignal} signal @returns {Promise<Record<string, number>>}
 */
export async function countPartitions(topics, signal) {
  const paths = topics.filter((topic) => numberOf(topic) >= 0).map(({ path }) => parent(path));
  const counts = [...new Set(paths)].filter(Boolean).map(async (path) => {
    const answer = await get(`partitions/${path}`, signal).catch(() => null);
    return [path, answer?.count ?? 0];
  });
  return Object.fromEntries(await Promise.all(counts));
}

/**
 * Each ordinary topic under its own path, and partitions in their order under their directory's.
 * @param {any[]} topics @param {Record<string, number>} counts
 */
export function groupPartitions(topics, counts) {
  /** @type {Map<string, any[]>} */
  const groups = new Map();
  for (const topic of topics) {
    const directory = parent(topic.path);
    const path = numberOf(topic) < counts[directory] ? directory : topic.path;
    groups.set(path, [...(groups.get(path) ?? []), topic]);
  }
  groups.forEach((group) => group.sort((one, other) => numberOf(one) - numberOf(other)));
  return [...groups];
}
