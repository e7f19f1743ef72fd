// Node's etcd3 at its highest rate: `full_speed.js ENDPOINTS SECONDS`. Prints what it counted as one line of JSON.
const { Etcd3 } = require('etcd3');

const IN_FLIGHT = 16; // of each kind
const LEASES = 50;

const calls = {};
const errors = {};
const count = (counts, name, number = 1) => { counts[name] = (counts[name] || 0) + number; };
const end = Date.now() + Number(process.argv[3]) * 1000;

async function loop(kind, call) {
  while (Date.now() < end) {
    await call().catch(error => count(errors, `${kind}: ${error}`));
    count(calls, kind);
  }
}

async function main() {
  const client = new Etcd3({ hosts: process.argv[2].split(',') });
  const watcher = await client.watch().prefix('node/').create();
  watcher.on('put', () => count(calls, 'event'));
  watcher.on('error', error => count(errors, `watch: ${error}`));
  watcher.on('disconnected', error => count(errors, `watch disconnected: ${error}`));
  for (let i = 0; i < LEASES; ++i) {
    const lease = client.lease(60);
    lease.on('keepaliveSucceeded', () => count(calls, 'renewal'));
    lease.on('keepaliveFailed', error => count(errors, `renewal: ${error}`));
    lease.on('lost', error => count(errors, `lease lost: ${error}`));
    await lease.grant();
  }
  const loops = [];
  for (let i = 0; i < IN_FLIGHT; ++i) {
    const key = `node/${i}`;
    loops.push(loop('get', () => client.get(key).string()));
    loops.push(loop('put', () => client.put(key).value('value').exec()));
    loops.push(loop('txn', () => client.if(key, 'Version', '>', -1).then(client.put(key).value(''), client.get(key)).commit()));
  }
  await Promise.all(loops);
  console.log(JSON.stringify({ calls, errors }));
  process.exit(0); // closing would report the end of the streams as errors
}

main().catch(error => { console.error(error); process.exit(1); });
