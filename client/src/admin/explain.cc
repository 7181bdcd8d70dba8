#include "quorate/explain.h"
#include "client/src/admin/policy_knobs.h"

#include "client/src/calls/write_validation.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "proto/keyspace_settings.h"

namespace quorate::client {
namespace {

std::string SurvivesBuffered(uint32_t replicas) {
  const uint32_t minority = (replicas - 1) / 2;
  std::string text = "the crash of all nodes' processes";
  if (minority > 0) {
    text += fmt::format(", and power loss of the machines of any {} of its {} replicas", minority,
                        replicas);
  }
  return text +
         fmt::format(
             "; power loss of {} LOSES RECENT WRITES: the partition then stays down until it "
             "is recovered without them (kvctl partition recover)",
             replicas == 1 ? "its machine" : fmt::format("{} at once", minority + 1));
}

std::string Survives(uint32_t replicas) {
  const uint32_t minority = (replicas - 1) / 2;
  std::string text = "the crash and power loss of all nodes";
  if (minority > 0) {
    text +=
        fmt::format(", and the loss of the disks of any {} of its {} replicas", minority, replicas);
  }
  return text;
}

std::string AgeOf(const Policy& policy) {
  const uint32_t bound =
      policy.staleness_bound_ms == 0 ? kStalenessBoundMsDefault : policy.staleness_bound_ms;
  return bound % 1000 == 0 ? fmt::format("{} s", bound / 1000) : fmt::format("{} ms", bound);
}

// What clients that reach only replicas without a majority may still read.
std::string ReadsWithoutMajority(const Policy& policy) {
  switch (policy.read) {
    case ReadMode::kBounded:
      return fmt::format(" refuses writes, and reads once its replicas are {} behind",
                         AgeOf(policy));
    case ReadMode::kSession:
      return " refuses writes, and serves reads of sessions that have seen no more than its "
             "replicas have";
    case ReadMode::kAny:
      return " refuses writes, and serves reads of what its replicas have, however old";
    default:
      return " refuses writes and reads";
  }
}

std::string WeakReadCost(const Policy& policy) {
  switch (policy.read) {
    case ReadMode::kBounded:
      return fmt::format(
          "no round trip between nodes, at any replica, while one was made less than {} ago; else "
          "one to the leader, shared by all reads that wait",
          AgeOf(policy));
    case ReadMode::kSession:
      return "no round trip between nodes, at any replica that has what the session has seen; else "
             "one to the leader";
    default:
      return "no round trip between nodes, at any replica; may miss the last writes";
  }
}

PolicyExplanation ExplainRaft(const Policy& policy) {
  const uint32_t replicas = ReplicasOf(policy);
  const uint32_t majority = replicas / 2 + 1;
  const bool linearizable =
      policy.read == ReadMode::kDefault || policy.read == ReadMode::kLinearizable;
  const bool fsync = policy.durability != Durability::kBuffered;
  PolicyExplanation out;
  out.pacelc = linearizable ? "PC/EC" : "PC/EL";
  out.survives = fsync ? Survives(replicas) : SurvivesBuffered(replicas);
  const std::string disk = fsync ? " and one fsync on each" : "";
  if (replicas == 1) {
    out.during_partition = "clients cut off from the only replica are refused";
    out.write_cost = fmt::format("no round trip between nodes{}", fsync ? "; one fsync" : "");
    out.read_cost = "no round trip between nodes";
    return out;
  }
  out.during_partition = fmt::format(
      "the side with at least {} of the {} replicas goes on after at most one election; the other "
      "side{}",
      majority, replicas, ReadsWithoutMajority(policy));
  out.write_cost = fmt::format("one round trip from the leader to {} of {} followers{}",
                               majority - 1, replicas - 1, disk);
  if (!linearizable) {
    out.read_cost = WeakReadCost(policy);
  } else if (policy.lease != LeaseUse::kOn) {
    out.read_cost = fmt::format(
        "one round trip to {} of the {} other replicas, shared by all reads that wait; "
        "assumes nothing of clocks",
        majority - 1, replicas - 1);
  } else {
    out.read_cost =
        "no round trip between nodes while the leader's lease holds (assumes bounded clock drift), "
        "else one to a majority";
  }
  return out;
}

std::string Owners(uint32_t count, uint32_t replicas) {
  return fmt::format("{} of {} owners", count, replicas);
}

PolicyExplanation ExplainQuorum(const Policy& policy) {
  const uint32_t replicas = ReplicasOf(policy);
  const uint32_t read = OwnersIn(policy.read_quorum, policy);
  const uint32_t write = OwnersIn(policy.write_quorum, policy);
  const uint32_t majority = replicas / 2 + 1;
  // Reads meet the last acknowledged write. During a partition too, where at most one side can
  // write, however many can read.
  const bool meets = read + write > replicas;
  const bool sloppy = policy.on_partition == OnPartition::kSloppy;
  const bool always_meets = meets && write >= majority && !sloppy;
  PolicyExplanation out;
  out.pacelc = fmt::format("{}/{}", always_meets ? "PC" : "PA", meets ? "EC" : "EL");
  out.during_partition = fmt::format(
      "nodes that reach {} serve reads, nodes that reach {} serve writes; {}{}",
      Owners(read, replicas), Owners(write, replicas),
      sloppy
          ? "elsewhere other nodes stand in for the owners that cannot be reached, and keep what "
            "they take until these have it: reads may miss acknowledged writes until then"
          : "others refuse at once",
      write >= majority && !sloppy ? ""
      : policy.conflict == Conflict::kSiblings
          ? "; of writes on both sides to one key all values are kept, and read together until a "
            "write replaces them"
          : "; of writes on both sides to one key the later one wins, by the clocks of the nodes "
            "that took them, and the other is lost");
  out.read_cost = fmt::format("one round trip to {}", Owners(read, replicas));
  const bool fsync = policy.durability != Durability::kBuffered;
  out.write_cost = fmt::format("one round trip to {}{}", Owners(write, replicas),
                               fsync ? " and one fsync on each" : "");
  if (policy.conflict == Conflict::kSiblings) {
    out.write_cost = "one fsync on an owner, then " + out.write_cost;
  }
  if (policy.atomic == true) {
    out.read_cost += ", a second one when they differ";
    out.write_cost = fmt::format("one round trip to {} for the last version, then {}",
                                 Owners(read, replicas), out.write_cost);
  } else if (!meets) {
    out.read_cost += "; may miss the last writes";
  }
  const std::string any =
      write > 1 ? fmt::format(" of any {} that acknowledged it", write - 1) : std::string();
  out.survives =
      fsync ? "the crash and power loss of all nodes" : "the crash of all nodes' processes";
  if (!fsync) {
    out.survives +=
        fmt::format("{}; power loss of {} LOSES WHAT THEY WERE GIVEN IN THE LAST SECOND",
                    any.empty() ? "" : ", and power loss" + any,
                    write == 1 ? "a machine" : fmt::format("{} machines at once", write));
  } else if (!any.empty()) {
    out.survives += ", and the loss of the disks" + any;
  }
  return out;
}

PolicyExplanation ExplainRegionalQuorums(const Policy& policy) {
  const auto owners = [](QuorumSize size) {
    return size == QuorumSize::kLocal ? "a majority of the owners in the client's region"
                                      : "a majority of the owners in each region";
  };
  const bool writes_locally = policy.write_quorum == QuorumSize::kLocal;
  const bool reads_locally = policy.read_quorum == QuorumSize::kLocal;
  const bool fsync = policy.durability != Durability::kBuffered;
  const bool has_siblings = policy.conflict == Conflict::kSiblings;
  PolicyExplanation out;
  out.pacelc = writes_locally ? (reads_locally ? "PA/EL" : "PA/EC") : "PC/EC";
  out.during_partition = fmt::format(
      "reads need {}, and writes {}; others refuse at once{}", owners(policy.read_quorum),
      owners(policy.write_quorum),
      !writes_locally ? ""
      : has_siblings  ? "; of writes to one key in two regions all values are kept"
                     : "; of writes to one key in two regions the later one wins, by the clocks of "
                       "the nodes that took them, and the other is lost");
  out.read_cost = fmt::format(
      "one round trip to {}{}", owners(policy.read_quorum),
      reads_locally && writes_locally ? "; may miss the last writes of other regions" : "");
  out.write_cost =
      fmt::format("{}one round trip to {}{}", has_siblings ? "one fsync on an owner, then " : "",
                  owners(policy.write_quorum), fsync ? " and one fsync on each" : "");
  out.survives = fmt::format(
      "{}, and the loss of {}",
      fsync ? "the crash and power loss of all nodes" : "the crash of all nodes' processes",
      writes_locally ? "a minority of its region's disks; the loss of its region LOSES WHAT HAS "
                       "NOT LEFT IT YET"
                     : "all regions but one");
  return out;
}

}  // namespace

PolicyExplanation Explain(const Policy& policy) {
  const bool quorum = policy.replication == Replication::kQuorum;
  PolicyExplanation out = HasRegionalQuorums(policy) ? ExplainRegionalQuorums(policy)
                          : quorum                   ? ExplainQuorum(policy)
                                                     : ExplainRaft(policy);
  if (const auto ttl = policy.ttl.value_or(kNeverExpires); ttl > kNeverExpires) {
    out.expiry = fmt::format(
        "a write that names no ttl expires after {}, {}", TtlInWords(ttl),
        quorum ? "by the wall clocks of the nodes, which must agree to within 1 s"
               : "whatever wall clocks say; later where its partition was down meanwhile");
  }
  if (policy.evict.value_or(Eviction::kDefault) != Eviction::kDefault) {
    out.eviction = fmt::format("it is a cache: above {}, it deletes the least {} used keys{}",
                               SizeText(policy.budget_bytes.value_or(0)),
                               policy.evict == Eviction::kLfu ? "frequently" : "recently",
                               policy.evict_only_ttl.value_or(false) ? " that have a ttl" : "");
  }
  if (policy.changes && policy.changes->count() > 0) {
    out.changes = fmt::format(
        "a watch can go on from a token that is up to {} old; every write is stored twice for that "
        "time",
        TtlInWords(*policy.changes));
  }
  return out;
}

}  // namespace quorate::client
