#include "quorate/result.h"

#include <algorithm>
#include <ranges>
#include <sstream>
#include <string>

#include "absl/strings/ascii.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kv/v1/errors.pb.h"
#include "quorate/batch.h"
#include "quorate/explain.h"
#include "quorate/watch.h"

namespace quorate::client {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(ResultTest, VersionsAndRequestIdsSurviveBeingPrinted) {
  Version version;
  version.bytes[0] = 0xab;
  version.bytes[15] = 7;
  EXPECT_EQ(version.ToHex(),
            "ab00000000000000000000000000"
            "0007");
  EXPECT_EQ(Version::FromHex(version.ToHex()), version);
  EXPECT_FALSE(Version::FromHex("ab"));
  EXPECT_FALSE(Version::FromHex(std::string(32, 'g')));
  EXPECT_FALSE(Version::FromHex(std::string(31, '0') + "+"));

  const RequestId id{.client_id = version.bytes, .sequence = 12, .cluster_time_us = 34};
  EXPECT_EQ(RequestId::Parse(id.ToString()), id);
  EXPECT_FALSE(RequestId::Parse(""));
  EXPECT_FALSE(RequestId::Parse("12-34"));
  EXPECT_FALSE(RequestId::Parse(version.ToHex() + "-12-x"));
  EXPECT_FALSE(RequestId::Parse(version.ToHex() + "-12"));
}

template <class... Values>
std::string Streamed(const Values&... values) {
  std::ostringstream out;
  ((out << values << ' '), ...);
  return out.str();
}

TEST(ResultTest, EnumsVersionsAndResultsCanBeStreamed) {
  EXPECT_EQ(Streamed(Outcome::kNotDone, Reason::kKeyNotFound, ExactReason::kNeedsRaft,
                     ServedBy::kCommit, static_cast<ExactReason>(1000)),
            "not-done key-not-found needs-raft commit 1000 ");
  EXPECT_EQ(Streamed(ReadMode::kAny, QuorumSize::kTwo, QuorumSize::kAll, Replication::kQuorum,
                     Routing::kWhole, Durability::kBuffered, LeaseUse::kOff, OnPartition::kSloppy,
                     Conflict::kSiblings, ReplicaRole::kOwner, ClusterTaskKind::kHeldUp,
                     BatchOperation::Kind::kIncrement),
            "any 2 all quorum whole buffered off sloppy siblings owner held-up increment ");
  EXPECT_EQ(Streamed(Version(), RequestId()),
            Version().ToHex() + " " + RequestId().ToString() + " ");
  WriteResult put;
  EXPECT_EQ(Streamed(put), "done ");
  put.status = absl::DeadlineExceededError("late");
  put.outcome = Outcome::kUnknown;
  put.reason = Reason::kDeadline;
  EXPECT_EQ(Streamed(put), "unknown (deadline): late ");
  EXPECT_FALSE(put);
}

// Scripts read these names in kvctl's errors.
TEST(ResultTest, ReasonsKeepTheirNames) {
  std::string names;
  for (int i = 0; i <= static_cast<int>(Reason::kCancelled); ++i) {
    names += Streamed(static_cast<Reason>(i));
  }
  EXPECT_EQ(names,
            "none invalid-argument key-not-found keyspace-not-found keyspace-exists "
            "condition-false not-a-number number-overflow not-initialised not-available-yet "
            "refused unreachable deadline cannot-serve overloaded request-id-expired corrupt "
            "not-authorised internal cancelled ");
}

TEST(ResultTest, ExactReasonsAreNumberedAndNamedAsOnTheWire) {
  for (int number = 1; number <= kv::v1::Reason_MAX; ++number) {
    std::string name = kv::v1::Reason_Name(static_cast<kv::v1::Reason>(number));
    absl::AsciiStrToLower(&name);
    std::ranges::replace(name, '_', '-');
    EXPECT_EQ("reason-" + PrintedText(static_cast<ExactReason>(number)), name);
  }
}

namespace own_operator {
std::ostream& operator<<(std::ostream& out, const Version& /*version*/) { return out << "mine"; }

TEST(ResultTest, AProgramsOwnOutputOperatorWins) {
  std::ostringstream out;
  out << Version();
  EXPECT_EQ(out.str(), "mine");
}
}  // namespace own_operator

static_assert(std::ranges::input_range<Watch>);

TEST(ExplainTest, NamesTheClassAndTheCostOfEachPolicy) {
  EXPECT_EQ(Explain({}).pacelc, "PC/EC");
  EXPECT_EQ(Explain({.read = ReadMode::kAny}).pacelc, "PC/EL");
  EXPECT_NE(Explain({.read = ReadMode::kAny}).during_partition.find("however old"),
            std::string::npos);
  const Policy bounded{.read = ReadMode::kBounded, .staleness_bound_ms = 700};
  EXPECT_EQ(Explain(bounded).pacelc, "PC/EL");
  EXPECT_NE(Explain(bounded).during_partition.find("once its replicas are 700 ms behind"),
            std::string::npos);
  EXPECT_NE(Explain(bounded).read_cost.find("less than 700 ms ago"), std::string::npos);
  EXPECT_NE(Explain({.replicas = 5}).write_cost.find("2 of 4 followers"), std::string::npos);
  EXPECT_NE(Explain({}).read_cost.find("one round trip"), std::string::npos);
  EXPECT_NE(Explain({.lease = LeaseUse::kOn}).read_cost.find("no round trip"), std::string::npos);
  EXPECT_NE(Explain({.replicas = 1}).write_cost.find("no round trip"), std::string::npos);
  EXPECT_EQ(Explain({.replicas = 5, .durability = Durability::kBuffered}).survives,
            "the crash of all nodes' processes, and power loss of the machines of any 2 of its 5 "
            "replicas; power loss of 3 at once LOSES RECENT WRITES: the partition then stays "
            "down until it is recovered without them (kvctl partition recover)");
  EXPECT_EQ(Explain({.replicas = 1, .durability = Durability::kBuffered}).survives,
            "the crash of all nodes' processes; power loss of its machine LOSES RECENT WRITES: "
            "the partition then stays down until it is recovered without them (kvctl partition "
            "recover)");
  EXPECT_EQ(Explain({.durability = Durability::kBuffered}).write_cost.find("fsync"),
            std::string::npos);
  const Policy owned{.replication = Replication::kQuorum, .durability = Durability::kBuffered};
  EXPECT_EQ(
      Explain(owned).survives,
      "the crash of all nodes' processes, and power loss of any 1 that acknowledged it; power "
      "loss of 2 machines at once LOSES WHAT THEY WERE GIVEN IN THE LAST SECOND");
  EXPECT_EQ(Explain(owned).write_cost, "one round trip to 2 of 3 owners");
}

struct Explained {
  Policy policy;
  PolicyExplanation expected;
};

std::string ToOwners(const char* owners) { return std::string("one round trip to ") + owners; }
std::string Serving(const char* read, const char* write) {
  return std::string("nodes that reach ") + read + " serve reads, nodes that reach " + write +
         " serve writes; others refuse at once";
}
std::string SurvivesLossOf(const char* disks) {
  return std::string("the crash and power loss of all nodes, and the loss of the disks of any ") +
         disks + " that acknowledged it";
}

TEST(ExplainTest, TellsOfQuorumKeyspacesWhatTheirQuorumsGive) {
  const char* const two = "2 of 3 owners";
  const std::string stored = ToOwners(two) + " and one fsync on each";
  const auto quorum = Replication::kQuorum;
  const Explained rows[] = {
      {{.replication = quorum},
       {.pacelc = "PC/EC",
        .during_partition = Serving(two, two),
        .read_cost = ToOwners(two),
        .write_cost = stored,
        .survives = SurvivesLossOf("1")}},
      {{.replication = quorum, .atomic = true},
       {.pacelc = "PC/EC",
        .during_partition = Serving(two, two),
        .read_cost = ToOwners(two) + ", a second one when they differ",
        .write_cost = ToOwners(two) + " for the last version, then " + stored,
        .survives = SurvivesLossOf("1")}},
      {{.replication = quorum, .conflict = Conflict::kSiblings},
       {.pacelc = "PC/EC",
        .during_partition = Serving(two, two),
        .read_cost = ToOwners(two),
        .write_cost = "one fsync on an owner, then " + stored,
        .survives = SurvivesLossOf("1")}},
      // Any side may read, since none can write what the others would miss.
      {{.replication = quorum, .read_quorum = QuorumSize::kOne, .write_quorum = QuorumSize::kAll},
       {.pacelc = "PC/EC",
        .during_partition = Serving("1 of 3 owners", "3 of 3 owners"),
        .read_cost = ToOwners("1 of 3 owners"),
        .write_cost = ToOwners("3 of 3 owners and one fsync on each"),
        .survives = SurvivesLossOf("2")}},
      {{.replication = quorum, .replicas = 5},
       {.pacelc = "PC/EC",
        .during_partition = Serving("3 of 5 owners", "3 of 5 owners"),
        .read_cost = ToOwners("3 of 5 owners"),
        .write_cost = ToOwners("3 of 5 owners and one fsync on each"),
        .survives = SurvivesLossOf("2")}}};
  for (const auto& [policy, expected] : rows) {
    const PolicyExplanation told = Explain(policy);
    EXPECT_EQ(told.pacelc, expected.pacelc) << expected.write_cost;
    EXPECT_EQ(told.during_partition, expected.during_partition);
    EXPECT_EQ(told.read_cost, expected.read_cost);
    EXPECT_EQ(told.write_cost, expected.write_cost);
    EXPECT_EQ(told.survives, expected.survives);
  }
}

TEST(ExplainTest, TellsWhatAChangeGainsAndLoses) {
  const Policy quorum{.replication = Replication::kQuorum};
  EXPECT_THAT(ExplainChange(quorum, quorum).gained, IsEmpty());
  EXPECT_THAT(ExplainChange(quorum, quorum).lost, IsEmpty());

  Policy sloppy = quorum;
  sloppy.on_partition = OnPartition::kSloppy;
  const ChangeExplanation looser = ExplainChange(quorum, sloppy);
  EXPECT_THAT(looser.gained,
              ElementsAre("reads go on where 1 of 3 replicas can be reached",
                          "writes go on where 1 of 3 replicas can be reached, or other nodes in "
                          "their place"));
  EXPECT_THAT(looser.lost,
              ElementsAre("a read sees every write that was acknowledged before it began",
                          "no read is old"));

  // Each may miss an acknowledged write, so its reads have no proven age either.
  Policy buffered = quorum;
  buffered.durability = Durability::kBuffered;
  Policy one_write = quorum;
  one_write.read_quorum = QuorumSize::kAll;
  one_write.write_quorum = QuorumSize::kOne;
  for (const Policy& weaker : {buffered, one_write}) {
    EXPECT_THAT(ExplainChange(quorum, weaker).lost, Contains("no read is old"));
  }

  Policy atomic = quorum;
  atomic.atomic = true;
  EXPECT_THAT(ExplainChange(quorum, atomic).gained, ElementsAre("keys are linearizable"));
  EXPECT_THAT(ExplainChange(atomic, quorum).lost, ElementsAre("keys are linearizable"));

  const ChangeExplanation any = ExplainChange({}, {.read = ReadMode::kAny});
  EXPECT_THAT(any.gained, ElementsAre("reads go on where 1 of 3 replicas can be reached"));
  EXPECT_EQ(any.lost.size(), 4u);
  for (const ReadMode fresher : {ReadMode::kBounded, ReadMode::kSession}) {
    EXPECT_EQ(ExplainChange({.read = ReadMode::kAny}, {.read = fresher}).lost, any.gained);
    EXPECT_THAT(ExplainChange({}, {.read = fresher}).gained, ElementsAre(HasSubstr(", until")));
  }

  Policy local = quorum;
  local.replicas = 6;
  local.regions = {{"eu", 3}, {"us", 3}};
  local.read_quorum = local.write_quorum = QuorumSize::kLocal;
  EXPECT_THAT(ExplainChange(quorum, local).gained,
              Contains("reads go on where most replicas of the client's region can be reached"));
}

}  // namespace
}  // namespace quorate::client
