#ifndef QUORATE_EXPLAIN_H_
#define QUORATE_EXPLAIN_H_

#include <string>
#include <vector>

#include "quorate/cluster.h"

namespace quorate::client {

// Human-readable sentences about what a policy means. The wording may change.
struct PolicyExplanation {
  // Its class after Abadi, "Consistency Tradeoffs in Modern Distributed Database System Design"
  // (2012): "PC/EC", "PC/EL", "PA/EC" or "PA/EL".
  std::string pacelc;
  std::string during_partition;
  // Round trips, apart from the client's own to the node that serves it.
  std::string read_cost;
  std::string write_cost;
  // What an acknowledged write survives.
  std::string survives;
  // When records expire; empty if the keyspace has no ttl.
  std::string expiry{};
  // How far back a watch can resume, and at what cost; empty if no changes are retained.
  std::string changes{};
  // Which keys a cache deletes, and when; empty for other keyspaces.
  std::string eviction{};
};

// A pure function of the policy; zero values are read as the server's defaults.
PolicyExplanation Explain(const Policy& policy);

// What clients get, and what they give up, when a keyspace's policy changes.
struct ChangeExplanation {
  std::vector<std::string> gained;
  std::vector<std::string> lost;
};
ChangeExplanation ExplainChange(const Policy& from, const Policy& to);

}  // namespace quorate::client

#endif  // QUORATE_EXPLAIN_H_
