#include "server/cluster/startup/bootstrap_probe.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using std::chrono::seconds;

// The node at "me" is asked to found a cluster; the others do as their entry says.
class FounderTest : public ::testing::Test {
 protected:
  struct Other {
    bool up = true;
    bool member = false;
    bool initialising = false;
  };

  void Ask(bool force, Duration time) {
    bootstrap_probe_.Ask(force, node_.time.Now() + time,
                         [this](const absl::Status& status) { answer_ = status; });
  }

  // Every message arrives within a tenth of a second.
  void RunFor(Duration time) {
    for (const MonotonicTime end = node_.time.Now() + time; node_.time.Now() < end;) {
      for (const fakes::SentEnvelopes::Sent& sent : node_.network.Take()) {
        Answer(sent.address, sent.envelope);
      }
      node_.time.RunFor(std::chrono::milliseconds(100));
    }
  }

  void Answer(const std::string& address, const internal::v1::Envelope& question) {
    const Other& other = others_.at(address);
    if (!other.up || !question.has_probe_request()) {
      return;
    }
    internal::v1::Envelope answer;
    answer.set_from_address(address);
    answer.set_disk_id(address);
    answer.set_cluster_id(other.member ? fakes::ClusterId() : "");
    answer.mutable_probe_response()->set_rpc_id(question.probe_request().rpc_id());
    answer.mutable_probe_response()->set_initialising(other.initialising);
    bootstrap_probe_.OnProbeResponse(answer);
  }

  std::map<std::string, Other> others_ = {{"a", {}}, {"z", {}}};
  fakes::TestNode node_{0};
  BootstrapProbe bootstrap_probe_{node_.runtime, &node_.messenger, "me", {"a", "me", "z"}, {}, 1};
  std::optional<absl::Status> answer_;
};

TEST_F(FounderTest, FoundsOnceAllHaveSaidThatTheyBelongToNoCluster) {
  others_["z"].up = false;
  Ask(/*force=*/false, seconds(60));
  RunFor(seconds(30));
  EXPECT_FALSE(answer_);
  others_["z"].up = true;
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_TRUE(answer_->ok()) << *answer_;
}

TEST_F(FounderTest, ANameStandsForAllItsAddressesOnceItIsResolved) {
  others_["y"].member = true;
  node_.network.names["z"] = std::nullopt;
  Ask(/*force=*/false, seconds(60));
  RunFor(seconds(3));
  EXPECT_FALSE(answer_);
  node_.network.names["z"] = {"y", "z"};
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_EQ(ReasonOf(*answer_), kv::v1::REASON_WRONG_CLUSTER) << *answer_;
}

// Somebody founds one at "a" with --force, while this node waits for "z".
TEST_F(FounderTest, WhoAnsweredLongAgoIsAskedAgainJustBefore) {
  others_["z"].up = false;
  Ask(/*force=*/false, seconds(60));
  RunFor(seconds(5));
  others_["a"].member = true;
  others_["z"].up = true;
  RunFor(seconds(5));
  ASSERT_TRUE(answer_);
  EXPECT_EQ(ReasonOf(*answer_), kv::v1::REASON_WRONG_CLUSTER) << *answer_;
}

TEST_F(FounderTest, ForceLeavesOutWhoIsSilentAndHearsTheOthers) {
  others_["z"].up = false;
  Ask(/*force=*/true, seconds(60));
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_TRUE(answer_->ok()) << *answer_;

  answer_.reset();
  others_["a"].initialising = true;
  Ask(/*force=*/true, seconds(60));
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_EQ(ReasonOf(*answer_), kv::v1::REASON_NOT_INITIALISED) << *answer_;
}

// Due timers run before tasks, so the time that answers have is over before any is read.
TEST_F(FounderTest, ForceWaitsForAnswersThatCameWhileTheProcessStoodStill) {
  others_["a"].member = true;
  Ask(/*force=*/true, seconds(60));
  node_.control.Pause();
  node_.time.RunFor(seconds(3));
  node_.control.Resume();
  node_.time.RunDue();
  EXPECT_FALSE(answer_);
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_EQ(ReasonOf(*answer_), kv::v1::REASON_WRONG_CLUSTER) << *answer_;
}

TEST_F(FounderTest, ForceHelpsAQuestionThatWaits) {
  others_["z"].up = false;
  Ask(/*force=*/false, seconds(60));
  RunFor(seconds(5));
  EXPECT_FALSE(answer_);
  bootstrap_probe_.Force();
  RunFor(seconds(2));
  ASSERT_TRUE(answer_);
  EXPECT_TRUE(answer_->ok()) << *answer_;
}

TEST_F(FounderTest, OnlyWhoIsMissingIsNamedWhenTimeIsUp) {
  others_["z"].up = false;
  Ask(/*force=*/false, seconds(3));
  RunFor(seconds(4));
  ASSERT_TRUE(answer_);
  EXPECT_EQ(ReasonOf(*answer_), kv::v1::REASON_DEADLINE);
  EXPECT_NE(std::string(answer_->message()).find("created: z named"), std::string::npos)
      << *answer_;
}

}  // namespace
}  // namespace quorate
