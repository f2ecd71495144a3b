// Which partition a key belongs to: the 32-bit MurmurHash2 with Kafka's seed.

const SEED = 0x9747b28c;
const mix = (/** @type {number} */ word) => Math.imul(word, 0x5bd1e995);

/** @param {Buffer} key @param {number} count of the partitions */
export function partitionOf(key, count) {
  const whole = key.length & ~3;
  let state = SEED ^ key.length;
  for (let at = 0; at < whole; at += 4) {
    const word = mix(key.readInt32LE(at));
    state = mix(state) ^ mix(word ^ (word >>> 24));
  }
  if (whole < key.length) state = mix(state ^ key.readUIntLE(whole, key.length - whole));
  state = mix(state ^ (state >>> 13));
  return ((state ^ (state >>> 15)) & 0x7fffffff) % count;
}
