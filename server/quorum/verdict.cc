#include "server/quorum/verdict.h"

#include <algorithm>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

std::string OwnersNeededText(const QuorumPartition& partition, size_t needed) {
  if (partition.in_each_region) {
    return "a majority of the owners in each region";
  }
  const size_t owners = partition.owners.size();
  const std::string where = partition.region.empty() ? "" : " in " + partition.region;
  return needed <= owners ? fmt::format("{} of {} owners{}", needed, owners, where)
                          : fmt::format(
                                "{} owners{}, but removed nodes leave only {} until nodes are "
                                "added",
                                needed, where, owners);
}

std::string CountText(const QuorumPartition& partition, size_t count) {
  return partition.in_each_region ? "too few" : fmt::to_string(count);
}

}  // namespace

size_t CountAnswers(const OwnerReplies& replies) {
  return QuorumPartition::CountLeast(replies,
                                     [](const OwnerReply& reply) { return HasAnswered(reply); });
}

const OwnerReply* Newest(const OwnerReplies& replies) {
  const OwnerReply* newest = nullptr;
  for (const OwnerReply& reply : replies) {
    if (reply.answer && (newest == nullptr || reply.version > newest->version)) {
      newest = &reply;
    }
  }
  return newest;
}

size_t CountWith(const OwnerReplies& replies, const Version& version) {
  return QuorumPartition::CountLeast(replies, [&version](const OwnerReply& reply) {
    return HasAnswered(reply) && reply.version >= version;
  });
}

AnsweringNodes NodesWith(const OwnerReplies& replies, const Version& version,
                         const std::string& region) {
  AnsweringNodes nodes{.region = region};
  for (const OwnerReply& reply : replies) {
    if (HasAnswered(reply) && reply.version >= version) {
      (reply.stands_in_for ? nodes.stand_ins : nodes.owners).push_back(reply.owner.node);
    }
  }
  std::sort(nodes.owners.begin(), nodes.owners.end());
  // An owner that is rebuilt is there twice.
  nodes.owners.erase(std::unique(nodes.owners.begin(), nodes.owners.end()), nodes.owners.end());
  std::sort(nodes.stand_ins.begin(), nodes.stand_ins.end());
  return nodes;
}

ExpiryVerdict JudgeExpiry(const OwnerReplies& replies) {
  const internal::v1::OwnerAnswer& newest = *Newest(replies)->answer;
  const auto most_say = [&](bool expired) {
    return 2 * QuorumPartition::CountLeast(replies,
                                           [&](const OwnerReply& reply) {
                                             return HasAnswered(reply) &&
                                                    std::cmp_greater_equal(reply.answer->wall_us(),
                                                                           newest.expiry_us()) ==
                                                        expired;
                                           }) >
           QuorumPartition::CountLeast(replies, [](const OwnerReply& /*reply*/) { return true; });
  };
  if (newest.deleted() || newest.expiry_us() == 0 || most_say(false)) {
    return ExpiryVerdict::kLives;
  }
  return most_say(true) ? ExpiryVerdict::kExpired : ExpiryVerdict::kOpen;
}

WriteVerdict JudgeWrite(const OwnerReplies& replies, const Version& version, size_t write_quorum,
                        bool newer_counts) {
  const auto has_newer = [&version](const OwnerReply& reply) {
    return HasAnswered(reply) && reply.version > version;
  };
  const size_t took = QuorumPartition::CountLeast(replies, [&](const OwnerReply& reply) {
    return HasAnswered(reply) && reply.version >= version && (newer_counts || !has_newer(reply));
  });
  if (took >= write_quorum) {
    return WriteVerdict::kDone;
  }
  // An owner and its stand-in count as one.
  const auto stand_in_has_newer = [&](const OwnerReply& owner) {
    return std::any_of(replies.begin(), replies.end(), [&](const OwnerReply& reply) {
      return reply.stands_in_for && &replies[*reply.stands_in_for] == &owner && has_newer(reply);
    });
  };
  const size_t may_take = QuorumPartition::CountLeast(replies, [&](const OwnerReply& reply) {
    return !reply.stands_in_for && !reply.missed && !has_newer(reply) && !stand_in_has_newer(reply);
  });
  if (newer_counts || may_take >= write_quorum) {
    return WriteVerdict::kWait;
  }
  // The next version is to be above all that was acknowledged. Where W is a majority of the owners
  // that the policy wants, any W answers have somebody among them who knows of each such write. Of
  // the owners that are left once nodes were removed, a majority need not.
  return CountAnswers(replies) >= write_quorum ? WriteVerdict::kRestamp : WriteVerdict::kWait;
}

absl::Status TooFewAlive(const QuorumPartition& partition, size_t alive, size_t needed,
                         bool write) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_TOO_FEW_OWNERS);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_known_beforehand(true);
  return MakeError(detail,
                   fmt::format("keyspace {}, partition {}: a {} needs {}, {} can be reached",
                               partition.keyspace, partition.partition, write ? "write" : "read",
                               OwnersNeededText(partition, needed), CountText(partition, alive)));
}

bool MayBeStored(const OwnerReplies& replies) {
  return std::any_of(replies.begin(), replies.end(),
                     [](const OwnerReply& reply) { return reply.maybe_stored; });
}

absl::Status TooFewAnswered(const QuorumPartition& partition, const OwnerReplies& replies,
                            size_t needed, FailedOperation what) {
  if (partition.gone) {
    return MakeError(kv::v1::REASON_NO_LEADER,
                     what.may_be_stored ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("keyspace {} was dropped or got new partitions during the request",
                                 partition.keyspace));
  }
  std::string why;
  for (const OwnerReply& reply : replies) {
    if (!reply.answer && !reply.refusal.empty()) {
      why += fmt::format("; node {}: {}", reply.owner.node.value(), reply.refusal);
    }
  }
  return MakeError(kv::v1::REASON_TOO_FEW_OWNERS,
                   what.may_be_stored ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                   fmt::format("keyspace {}, partition {}: a {} needs {}, {} answered in time{}",
                               partition.keyspace, partition.partition,
                               what.write ? "write" : "read", OwnersNeededText(partition, needed),
                               CountText(partition, CountAnswers(replies)), why));
}

}  // namespace quorate
