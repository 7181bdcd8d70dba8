// Prints the rate of one Node.js library, after a warm-up of a third of the time.
//
//   library_load.js quorate|etcd ENDPOINT get|put KEYS IN_FLIGHT SECONDS
const VALUE = require("node:crypto").randomBytes(100);

/** @param {string} library @param {string} endpoint */
function callsOf(library, endpoint) {
  if (library === "etcd") {
    const etcd = new (require("etcd3").Etcd3)({ hosts: endpoint });
    return { get: (key) => etcd.get(key).buffer(), put: (key) => etcd.put(key).value(VALUE).exec() };
  }
  const keyspace = require("../../client/node").connect(endpoint).keyspace("spread");
  return { get: (key) => keyspace.getBuffer(key), put: (key) => keyspace.put(key, VALUE) };
}

/** @param {string[]} words */
async function main([library, endpoint, operation, ...numbers]) {
  const [keys, inFlight, seconds] = numbers.map(Number);
  const call = callsOf(library, endpoint)[operation];
  const begin = performance.now() + (seconds * 1000) / 3;
  let count = 0;
  const caller = async () => {
    for (let now = performance.now(); now < begin + seconds * 1000; now = performance.now()) {
      await call(`key-${Math.floor(Math.random() * keys)}`);
      if (now >= begin) count++;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  console.log(count / seconds);
}

main(process.argv.slice(2));
