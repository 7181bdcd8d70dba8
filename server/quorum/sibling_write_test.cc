// Writes that are placed by one owner and then given to the others, while these are silent or
// refuse.
#include "server/quorum/sibling_write.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/quorum/test_owner_client.h"
#include "server/replication/no_space.h"

namespace quorate::testing {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Owners on nodes 1 to 3, which remember the names of what they placed, as a group's request memory
// does. Node 9 coordinates, and owns nothing.
class SiblingWriteTest : public ::testing::Test {
 protected:
  struct Owner {
    SiblingSet set{};
    std::map<uint64_t /*sequence*/, bool> names{};
    uint64_t stamp = 0;
    int deaf_for = 0;      // so many questions are answered, but nobody hears it
    bool refuses = false;  // for the time being
    bool full = false;
    bool disk_full = false;
  };

  SiblingWriteTest() {
    context_.seems_alive = [](NodeId) { return true; };
    context_.ask = [this](NodeId node, const OwnerRequest& request, MonotonicTime until,
                          Callback<OwnerAnswer> done) {
      Ask(node, request, until, std::move(done));
    };
    for (uint64_t node = 1; node <= 3; ++node) {
      partition_.owners.push_back({.replica = ReplicaId(10 + node), .node = NodeId(node)});
    }
  }

  void Ask(NodeId node, const OwnerRequest& request, MonotonicTime until,
           Callback<OwnerAnswer> done) {
    Owner& owner = owners_[node];
    OwnerAnswer answer;
    if (owner.refuses) {
      answer.set_code(static_cast<int>(absl::StatusCode::kUnavailable));
    } else if (owner.full || owner.disk_full) {
      answer.set_message(owner.full ? "too many siblings" : "no room");
      answer.set_code(static_cast<int>(absl::StatusCode::kResourceExhausted));
      answer.set_out(true);
    } else {
      Serve(node, request, &owner, &answer);
    }
    const bool heard = owner.deaf_for == 0;
    owner.deaf_for -= heard ? 0 : 1;
    loop_.PostAt(heard ? time_.Now() + milliseconds(1) : until,
                 [heard, answer = std::move(answer), done = std::move(done)]() mutable {
                   if (heard) {
                     done(std::move(answer));
                   } else {
                     done(absl::DeadlineExceededError("silence"));
                   }
                 });
  }

  static void Serve(NodeId node, const OwnerRequest& request, Owner* owner, OwnerAnswer* answer) {
    if (request.has_merge()) {
      owner->set.Unite(*SiblingSet::FromRecord(request.merge().value()));
    } else if (!std::exchange(owner->names[request.request_id().sequence()], true)) {
      const auto& write = request.sibling_write();
      owner->set.Write(SeenIn(write.seen()), 10 + node.value(), ++owner->stamp, write.value());
    }
    answer->set_value(owner->set.ToRecord());
    answer->set_version(owner->set.VersionIn(1).ToBytes());
  }

  absl::StatusOr<QuorumWrite> Write(const std::string& value, Duration timeout = seconds(2)) {
    std::optional<absl::StatusOr<QuorumWrite>> answer;
    SiblingWrite::Run(&context_, partition_, {.key = "k", .value = value},
                      {.stamp = ++named_, .tie = 1}, time_.Now() + timeout,
                      [&](absl::StatusOr<QuorumWrite> written) { answer = std::move(written); });
    EXPECT_TRUE(time_.RunUntil([&] { return answer.has_value(); }));
    return answer.value_or(absl::InternalError("no answer"));
  }
  // How many owners gave the value a place.
  size_t PlacesOf(const std::string& value) {
    SiblingSet all;
    for (const auto& [node, owner] : owners_) {
      all.Unite(owner.set);
    }
    return static_cast<size_t>(
        std::count_if(all.values().begin(), all.values().end(),
                      [&](const SiblingSet::Value& each) { return each.value == value; }));
  }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  std::map<NodeId, Owner> owners_;
  fakes::FakeQuorumContext context_{&time_, &loop_};
  QuorumPartition partition_{.self = NodeId(9),
                             .keyspace = "carts",
                             .placement_epoch = 1,
                             .era = 1,
                             .owners = {},
                             .read_quorum = 2,
                             .write_quorum = 2,
                             .siblings = true};
  uint64_t named_ = 0;
};

TEST_F(SiblingWriteTest, IsPlacedOnceAndReachesEnoughOwners) {
  const auto written = Write("a");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_GE(written->stored_by.owners.size(), 2u);
  time_.RunFor(seconds(1));
  for (const auto& [node, owner] : owners_) {
    EXPECT_THAT(owner.set.DistinctValues(), ElementsAre("a")) << node.value();
  }
  EXPECT_EQ(PlacesOf("a"), 1u);
}

// Method: the owner that is asked first takes the write, and its answer is lost. Oracle: it is
// asked again, and nobody else: in a second place the value would outlive a write that replaces the
// first.
TEST_F(SiblingWriteTest, AnOwnerThatWasSilentIsAskedAgain) {
  owners_[NodeId(1)].deaf_for = 1;
  ASSERT_TRUE(Write("a").ok());
  EXPECT_EQ(PlacesOf("a"), 1u);
}

TEST_F(SiblingWriteTest, WhereTheOwnerStaysSilentItIsUnknown) {
  owners_[NodeId(1)].deaf_for = 1000;
  const auto written = Write("a");
  EXPECT_EQ(OutcomeOf(written.status()), kv::v1::OUTCOME_UNKNOWN) << written.status();
  EXPECT_EQ(PlacesOf("a"), 1u);
  EXPECT_THAT(owners_[NodeId(2)].set.DistinctValues(), IsEmpty());
}

// Method: the owner answers that the key has too many values, once to the first question and once
// to the second, the answer to the first being lost. Oracle: the first time nothing was done; the
// second nobody can tell.
TEST_F(SiblingWriteTest, ARefusalForGoodIsDefiniteWhereNothingWasSilentBefore) {
  owners_[NodeId(1)].full = true;
  EXPECT_EQ(ReasonOf(Write("a").status()), kv::v1::REASON_TOO_MANY_SIBLINGS);
  owners_[NodeId(1)].deaf_for = 1;
  EXPECT_EQ(OutcomeOf(Write("b").status()), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(SiblingWriteTest, AnotherOwnerPlacesWhatDoesNotFitOnOne) {
  owners_[NodeId(1)].disk_full = true;
  EXPECT_EQ(Write("a").status(), absl::OkStatus());
  EXPECT_EQ(PlacesOf("a"), 1u);
  owners_[NodeId(2)].disk_full = owners_[NodeId(3)].disk_full = true;
  EXPECT_EQ(DetailOf(Write("b").status())->field(), kDiskQuota);
}

TEST_F(SiblingWriteTest, AnotherOwnerPlacesWhatOneRefuses) {
  owners_[NodeId(1)].refuses = true;
  ASSERT_TRUE(Write("a").ok());
  EXPECT_EQ(PlacesOf("a"), 1u);
  for (auto& [node, owner] : owners_) {
    owner.refuses = true;
  }
  EXPECT_EQ(OutcomeOf(Write("b", milliseconds(500)).status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_EQ(PlacesOf("b"), 0u);
}

}  // namespace
}  // namespace quorate::testing
