// The lab's experiments. What they predict rests only on how many replicas of each key a zone or a region has.

// Replicas always lag by milliseconds. A read that is staler than this is marked.
export const STALE_MS = 500;

/** @typedef {(stream: LabStream) => boolean} Check */
/** @type {Check} */
const works = ({ done, failed }) => done > 0 && failed === 0;
/** @type {Check} */
const fails = ({ done, failed }) => done === 0 && failed > 0;
/** @type {Check} */
const fresh = (stream) => works(stream) && stream.stale_ms <= STALE_MS;
/** @type {Check} */
const stale = (stream) => works(stream) && !fresh(stream);
// These two allow some failures: over slow links, a busy machine makes requests time out.
/** @type {Check} */
const answers = ({ done }) => done > 0;
/** @type {Check} */
const slow = ({ slow_share }) => slow_share === 1;
/** @type {(clients: LabClient[]) => number} */
const slowReads = (clients) => clients.reduce((sum, { reads }) => sum + reads.slow_share, 0);

/** @type {(clients: LabClient[], reads: Check, writes: Check) => boolean} */
const all = (clients, reads, writes) => clients.every((each) => reads(each.reads) && writes(each.writes));

/** @type {Claim} */
const LONE_CARTS = {
  expect: "Node 1 refuses reads and writes.",
  why: "It needs two nodes, though any two will do, and node 1 is alone.",
  holds: (hit, rest) => all(hit, fails, fails) && all(rest, fresh, works),
};

/** @type {Experiment} */
const KILL_NODE = {
  name: "Kill a node",
  question: "Does anybody notice a crash?",
  setup: "Node 1 is killed. Each key has three copies, so at least two are left.",
  fault: "kill",
  hits: ({ id }) => id === 1,
  claims: {
    orders: {
      expect: "The other nodes go on, after a short pause at most.",
      why: "Two copies are a majority. Where node 1 was the leader, they elect a new one.",
      holds: (_, rest) => all(rest, fresh, works),
    },
    catalog: {
      expect: "It goes on too.",
      why: "It writes as orders does, and any copy can answer a read.",
      holds: (_, rest) => all(rest, fresh, works),
    },
    carts: {
      expect: "It goes on, without an election.",
      why: "It has no leader. Any two copies take a write, and any two answer a read.",
      holds: (_, rest) => all(rest, fresh, works),
    },
    clicks: {
      expect: "It goes on, but may lack a last write.",
      why: "One copy is enough for a write. If that was on node 1, the write is missing until it returns.",
      holds: (_, rest) => all(rest, works, works),
    },
  },
};

/** @type {(isAlone: boolean) => Experiment} */
const cutZone = (isAlone) => ({
  name: "Cut off a zone",
  question: "Refuse, or answer with old data?",
  setup:
    "The network splits: zone-a has one copy of each key, and the other side has two. This is the choice between PC and PA.",
  fault: "cut",
  hits: ({ zone }) => zone === "zone-a",
  claims: {
    orders: {
      expect: "zone-a refuses everything. The rest goes on.",
      why: "Only the side with two of the three copies may answer, so nobody reads an old value.",
      holds: (hit, rest) => all(hit, fails, fails) && all(rest, fresh, works),
    },
    catalog: {
      expect: "zone-a refuses writes, and its reads grow stale.",
      why: "A write needs a majority. A read takes any copy, even one that hears no news.",
      holds: (hit, rest) => all(hit, stale, fails) && all(rest, fresh, works),
    },
    carts: isAlone
      ? LONE_CARTS
      : {
          expect: "Both sides write, and both read stale values.",
          why: "Another node of zone-a stands in as the second copy. Neither side sees the other's writes.",
          holds: (hit, rest) => all([...hit, ...rest], stale, works),
        },
    clicks: {
      expect: "Both sides write, and both read stale values.",
      why: "One copy is enough. Press Heal all, and the sides exchange what they have missed.",
      holds: (hit, rest) => all([...hit, ...rest], stale, works),
    },
  },
});

/** @type {Experiment} */
const ISOLATE_NODE = {
  name: "Isolate a node",
  question: "How available is “available”?",
  setup: "Node 1 runs on, but reaches no other node. Even a PA keyspace serves only if enough nodes are left.",
  fault: "cut",
  hits: ({ id }) => id === 1,
  claims: {
    orders: {
      expect: "Node 1 refuses reads and writes.",
      why: "It cannot tell whether the others are dead or writing on without it.",
      holds: (hit, rest) => all(hit, fails, fails) && all(rest, fresh, works),
    },
    catalog: {
      expect: "Node 1 refuses writes. Its reads grow stale or fail.",
      why: "It answers from the copies that it holds, and cannot ask for any other key.",
      holds: (hit, rest) => all(hit, (reads) => !fresh(reads), fails) && all(rest, fresh, works),
    },
    carts: LONE_CARTS,
    clicks: {
      expect: "Node 1 still writes. Reads are stale everywhere.",
      why: "It keeps its writes for the others. Keys that it has no copy of may read as absent.",
      holds: (hit, rest) => all([...hit, ...rest], stale, works),
    },
  },
};

/** @type {Experiment} */
const SLOW_NETWORK = {
  name: "Slow the network",
  question: "What does a fresh read cost?",
  setup:
    "Nothing is broken, but a round trip between nodes takes 200 ms, as between continents. This is the choice between EC and EL.",
  fault: "slow",
  hits: () => true,
  claims: {
    orders: {
      expect: "All writes are slow, and most reads.",
      why: "The key's leader waits for a second copy. A read can be quick only on that one node.",
      holds: (hit) => all(hit, answers, slow) && slowReads(hit) > hit.length / 2,
    },
    catalog: {
      expect: "Writes are as slow, but fewer reads are.",
      why: "All three nodes with a copy of the key answer at once, though it may lag a little.",
      holds: (hit, _, orders) => all(hit, answers, slow) && slowReads(hit) < slowReads(orders),
    },
    carts: {
      expect: "Every read and write is slow.",
      why: "Both wait for two of the three copies, so that a read always meets the last write.",
      holds: (hit) => all(hit, slow, slow),
    },
    clicks: {
      expect: "A node with a copy of the key waits for nobody.",
      why: "Its own copy is enough to read or write. The price: a read may miss the latest write.",
      holds: (hit, _, orders) => all(hit, answers, answers) && slowReads(hit) < slowReads(orders),
    },
  },
};

/** @type {(isAlone: boolean) => Experiment} */
const loseZones = (isAlone) => ({
  name: "Lose two zones",
  question: "What works without a majority?",
  setup: "All nodes of zone-b and zone-c are killed. One copy of each key is left, in zone-a.",
  fault: "kill",
  hits: ({ zone }) => zone !== "zone-a",
  claims: {
    orders: {
      expect: "Nothing is served.",
      why: "One copy is no majority, and may lack the last write. Press Heal all: nothing is lost.",
      holds: (_, rest) => all(rest, fails, fails),
    },
    catalog: {
      expect: "It can be read, but not written.",
      why: "The last copy answers with what it has, which may lack the last writes.",
      holds: (_, rest) => all(rest, works, fails),
    },
    carts: isAlone
      ? { ...LONE_CARTS, holds: (_, rest) => all(rest, fails, fails) }
      : {
          expect: "Reads and writes go on.",
          why: "Another node stands in as the second copy, and hands its writes over when the dead return.",
          holds: (_, rest) => all(rest, works, works),
        },
    clicks: {
      expect: "Reads and writes go on.",
      why: "One copy is enough. Writes that had reached only the dead nodes are missing meanwhile.",
      holds: (_, rest) => all(rest, works, works),
    },
  },
});

// The shortest round trip between two regions takes 60 ms.
/** @type {Check} */
const near = (stream) => works(stream) && stream.latency_ms < 55;
/** @type {Check} */
const far = (stream) => answers(stream) && stream.latency_ms >= 55;

/** @type {(node: LabNode) => string} */
export const regionOf = ({ zone }) => (zone.includes("/") ? (zone.split("/")[0] ?? "") : "");

/** @type {Experiment} */
const DISTANCE = {
  name: "Look from afar",
  question: "What does distance cost?",
  setup: "Nothing is broken. The home of all three keyspaces is eu, which is 60 ms from us and 150 ms from ap.",
  fault: "fast",
  hits: (node) => regionOf(node) !== "eu",
  claims: {
    users: {
      expect: "Only eu reads quickly. Every write is slow.",
      why: "Its leaders are in eu, and a write needs a third copy from us. So it survives the loss of any region.",
      holds: (hit, rest) => all(hit, far, far) && all(rest, near, far),
    },
    orders: {
      expect: "All read quickly, but only eu writes quickly.",
      why: "All its voters are in eu. The other regions have a read replica, which may lag a little.",
      holds: (hit, rest) => all(hit, near, far) && all(rest, near, near),
    },
    carts: {
      expect: "Everything is quick everywhere.",
      why: "A request waits only for two of the three copies in its own region. Other regions see a write later.",
      holds: (hit, rest) => all([...hit, ...rest], near, near),
    },
  },
};

/** @type {Experiment} */
const CUT_REGION = {
  name: "Cut off a region",
  question: "What works without the home?",
  setup: "eu, the home of all three keyspaces, reaches no other region.",
  fault: "cut",
  hits: (node) => regionOf(node) === "eu",
  claims: {
    users: {
      expect: "eu refuses everything. The rest goes on.",
      why: "us and ap have three of the five copies. They elect leaders, which move to us, the next region.",
      holds: (hit, rest) => all(hit, fails, fails) && all(rest, fresh, works),
    },
    orders: {
      expect: "eu goes on. The rest refuses writes, and its reads grow stale.",
      why: "Read replicas do not vote, so they cannot take over. If eu never returned, its last writes would be lost.",
      holds: (hit, rest) => all(hit, fresh, works) && all(rest, stale, fails),
    },
    carts: {
      expect: "Both sides write, and both read stale values.",
      why: "Each region sees its own writes. Press Heal all, and repair exchanges the others.",
      holds: (hit, rest) => all([...hit, ...rest], stale, works),
    },
  },
};

/** @type {(nodes: LabNode[]) => Experiment[]} */
export function experiments(nodes) {
  if (nodes.some(regionOf)) return [DISTANCE, CUT_REGION];
  const isAlone = nodes.filter(({ zone }) => zone === "zone-a").length === 1;
  return [KILL_NODE, cutZone(isAlone), ISOLATE_NODE, SLOW_NETWORK, loseZones(isAlone)];
}
