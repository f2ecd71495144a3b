// Loads the native module on demand, so that a worker thread never loads it (see relay.js).

module.exports = () => require('zeromq');
