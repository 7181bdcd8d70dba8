// Two owners on two nodes, whose copies are made to differ and compared.
#include "server/quorum/repair_sweep.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/routing_key.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "server/quorum/owner.h"
#include "server/quorum/test_owner_client.h"
#include "server/replication/applying/record_digest.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using std::chrono::seconds;

// With few keys the digests alone are more than a thousandth of the data.
#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define REPAIR_SWEEP_SMALL
#endif
#endif
#ifdef REPAIR_SWEEP_SMALL
constexpr uint64_t kManyKeys = 50'000;
constexpr uint64_t kShareMax = 100;
#else
constexpr uint64_t kManyKeys = 1'000'000;
constexpr uint64_t kShareMax = 1000;
#endif

std::string KeyOf(uint64_t number) { return fmt::format("user/{:011}", number); }

class RepairSweepTest : public ::testing::Test {
 protected:
  RepairSweepTest() {
    for (uint64_t node = 1; node <= 2; ++node) {
      ReplicaSpec spec = cluster_.SpecOf(node);
      spec.owner = true;
      spec.self = ReplicaId(100 + node);
      spec.group = GroupOfOwner(spec.self);
      spec.members = {{spec.self, NodeId(node)}};
      cluster_.node(node).SetReplicas({spec});
      pair_.owners.push_back({.replica = spec.self, .node = NodeId(node)});
    }
    context_.seems_alive = [](NodeId) { return true; };
    context_.ask = [this](NodeId node, const OwnerRequest& request, MonotonicTime until,
                          Callback<OwnerAnswer> done) {
      asked_bytes_ += node == pair_.self ? 0 : request.ByteSizeLong();
      ServeOwner(cluster_.node(node.value()).host.get(), &cluster_.scheduler, request, until,
                 [this, node, done = std::move(done)](OwnerAnswer answer) mutable {
                   asked_bytes_ += node == pair_.self ? 0 : answer.ByteSizeLong();
                   done(std::move(answer));
                 });
    };
    cluster_.scheduler.RunFor(seconds(1));
  }

  // Straight into the store: what an owner has, however it came there. Value empty: a deletion.
  void Put(uint64_t node, uint64_t first, uint64_t count, uint64_t stamp,
           const std::string& value) {
    ApplyBatch batch;
    for (uint64_t i = first; i < first + count; ++i) {
      const std::string key = KeyOf(i);
      batch.PutValue(ReplicaId(100 + node), key,
                     {.version = Version::Make(1, stamp, i),
                      .value = value,
                      .key_hash = RoutingHash(key),
                      .deleted = value.empty()});
      if (batch.ByteSize() > (1u << 20) || i + 1 == first + count) {
        ASSERT_TRUE(cluster_.node(node).data->Apply(batch).ok());
        batch.Clear();
      }
    }
  }
  // As the other nodes write.
  void Merge(uint64_t node, const std::string& key, uint64_t stamp, const std::string& value) {
    OwnerRequest request;
    request.set_owner(100 + node);
    request.set_placement_epoch(1);
    request.mutable_merge()->set_key(key);
    request.mutable_merge()->set_value(value);
    request.mutable_merge()->set_deleted(value.empty());
    request.mutable_merge()->set_version(Version::Make(1, stamp).ToBytes());
    std::optional<OwnerAnswer> answer;
    ServeOwner(cluster_.node(node).host.get(), &cluster_.scheduler, request,
               cluster_.scheduler.Now() + seconds(1),
               [&answer](OwnerAnswer given) { answer = std::move(given); });
    cluster_.scheduler.RunUntil([&] { return answer.has_value(); });
    ASSERT_EQ(answer->code(), 0) << answer->message();
  }
  RepairSweep::Result Sweep(uint64_t bytes_per_second = uint64_t{1} << 40) {
    RepairSweep sweep({.context = &context_,
                       .host = cluster_.node(1).host.get(),
                       .coordinator = &coordinator_,
                       .bytes_per_second = bytes_per_second},
                      pair_, /*tracker=*/nullptr);
    CoroutineScope scope(&loop_);
    scope.Spawn(ExpectSuccess(sweep.Run()));
    EXPECT_TRUE(cluster_.scheduler.RunUntil([&] { return scope.empty(); }));
    return sweep.result();
  }
  static Coroutine<> ExpectSuccess(Coroutine<> coroutine) {
    const absl::Status status = co_await coroutine;
    EXPECT_TRUE(status.ok()) << status;
    co_return status;
  }
  ReplicaChecksum ChecksumOf(uint64_t node) {
    const DataStore& data = *cluster_.node(node).data;
    return *data.Checksum(data.Snapshot(), ReplicaId(100 + node));
  }

  TestCluster cluster_{2};
  ManualLoop loop_{&cluster_.scheduler};
  fakes::FakeQuorumContext context_{&cluster_.scheduler, &loop_};
  Coordinator coordinator_{&context_, 1};
  QuorumPartition pair_{.self = NodeId(1),
                        .keyspace = "orders",
                        .group = 7,
                        .placement_epoch = 1,
                        .era = 1,
                        .owners = {},
                        .read_quorum = 2,
                        .write_quorum = 2,
                        .atomic = true};
  uint64_t asked_bytes_ = 0;
};

TEST_F(RepairSweepTest, BothGetWhatTheyLack) {
  for (const uint64_t node : {1, 2}) {
    Put(node, 0, 10'000, 5, "as before");
  }
  Put(1, 100, 3, 6, "newer here");
  Put(2, 200, 4, 6, "newer there");
  Put(2, 300, 1, 6, "");  // removed there
  Put(1, 20'000, 2, 6, "only here");
  Put(2, 9'998, 5, 7, "at the end");
  const RepairSweep::Result mended = Sweep();
  EXPECT_FALSE(mended.equal);
  EXPECT_EQ(mended.keys, 3u + 4 + 1 + 2 + 5);
  EXPECT_EQ(ChecksumOf(1), ChecksumOf(2));
  const auto removed = cluster_.node(1).data->Get(ReplicaId(101), KeyOf(300));
  EXPECT_TRUE(removed->value().deleted);
  EXPECT_TRUE(Sweep().equal);
}

TEST_F(RepairSweepTest, OneThatLostAllGetsAll) {
  Put(2, 0, 10'000, 5, "value");
  EXPECT_EQ(Sweep().keys, 10'000u);
  EXPECT_EQ(ChecksumOf(1), ChecksumOf(2));
}

// Here nothing else takes time. What the last part of the keys took is not waited for.
TEST_F(RepairSweepTest, TakesNoMoreOfTheNetworkThanItMay) {
  constexpr uint64_t kBytesPerSecond = 64 << 10;
  Put(2, 0, 10'000, 5, "value");
  const MonotonicTime begun = cluster_.scheduler.Now();
  const RepairSweep::Result mended = Sweep(kBytesPerSecond);
  const std::chrono::duration<double> took = cluster_.scheduler.Now() - begun;
  EXPECT_EQ(mended.keys, 10'000u);
  EXPECT_GT(mended.bytes, 100'000u);
  EXPECT_GT(took.count() * kBytesPerSecond, static_cast<double>(mended.bytes) / 2);
}

// The digest is begun once, and must go along with everything that is written afterwards.
TEST_F(RepairSweepTest, WritesChangeTheDigestAsTheyComeIn) {
  for (const uint64_t node : {1, 2}) {
    Put(node, 0, 3000, 5, "value");
  }
  ASSERT_TRUE(Sweep().equal);
  Merge(1, KeyOf(7), 9, "changed");
  Merge(1, "new", 9, "x");
  Merge(1, "new", 10, "");  // and removed again
  Merge(1, "new", 9, "x");  // late: changes nothing
  EXPECT_EQ(Sweep().keys, 2u);
  EXPECT_TRUE(Sweep().equal);
  Merge(2, KeyOf(7), 9, "changed");  // a repeat
  EXPECT_TRUE(Sweep().equal);
}

// Method: an owner gets many records in one command, as a new one does from those before it, when
// its digest is complete already. Oracle: that is the digest of one who has them on the disk.
TEST_F(RepairSweepTest, merkle_after_ingest) {
  ReplicaHost& host = *cluster_.node(1).host;
  const CallOptions terms{.deadline = cluster_.scheduler.Now() + seconds(10)};
  const GroupId group = GroupOfOwner(ReplicaId(101));
  std::optional<uint64_t> records;
  host.Digest(group, terms, [&](absl::StatusOr<DigestAnswer> digest) {
    ASSERT_TRUE(digest.ok()) << digest.status();
    records = digest->records;
  });
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return records.has_value(); }));
  EXPECT_EQ(*records, 0u);
  internal::v1::Command command;
  for (uint64_t i = 0; i < 300; ++i) {
    internal::v1::MergeCommand& merge = *command.mutable_merges()->add_merges();
    merge.set_key(KeyOf(i));
    merge.set_value("value");
    merge.set_version(Version::Make(1, 5, i).ToBytes());
    merge.set_placement_epoch(1);
  }
  bool written = false;
  host.Write(group, std::move(command), terms,
             [&](const absl::StatusOr<WriteAnswer>& answer) { written = answer.ok(); });
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return written; }));
  Put(2, 0, 300, 5, "value");
  EXPECT_TRUE(Sweep().equal);
  EXPECT_EQ(ChecksumOf(1), ChecksumOf(2));
}

TEST_F(RepairSweepTest, TenDifferencesInAMillionKeysCostLittle) {
  const std::string value(100, 'v');
  for (const uint64_t node : {1, 2}) {
    Put(node, 0, kManyKeys, 5, value);
  }
  for (uint64_t i = 0; i < 10; ++i) {
    Put(2, i * kManyKeys / 10, 1, 6, value);
  }
  EXPECT_EQ(Sweep().keys, 10u);
  const uint64_t data_bytes = kManyKeys * (KeyOf(0).size() + value.size());
  RecordProperty("bytes", static_cast<int>(asked_bytes_));
  EXPECT_LT(asked_bytes_ * kShareMax, data_bytes);
  EXPECT_EQ(ChecksumOf(1), ChecksumOf(2));
}

TEST(RecordDigestTest, PagesAndChangesInAnyOrderGiveTheSame) {
  const auto entry = [](const std::string& key, uint64_t stamp) {
    DataPage::Entry made{.key = key};
    made.stored.version = Version::Make(1, stamp);
    return made;
  };
  RecordDigest whole;
  whole.Add({.entries = {entry("a", 1), entry("b", 5), entry("c", 3), entry("d", 9)}});
  RecordDigest growing;
  growing.Add({.entries = {entry("a", 1), entry("b", 2)}, .more = true});
  growing.Replace("b", Version::Make(1, 2), Version::Make(1, 5));  // was counted
  growing.Replace("d", std::nullopt, Version::Make(1, 9));         // the next page has it
  growing.Add({.entries = {entry("c", 3), entry("d", 9)}});
  ASSERT_TRUE(growing.complete());
  EXPECT_EQ(growing.parts(), whole.parts());
  EXPECT_EQ(growing.records(), 4u);
}

}  // namespace
}  // namespace quorate::testing
