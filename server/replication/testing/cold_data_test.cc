// Reads and writes of keys that are on the disk only. Method: the node is restarted, so its cache
// is empty, and its readers stand still like those of a slow disk.
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/applying/prefetch.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using internal::v1::Command;
using std::chrono::milliseconds;
using std::chrono::seconds;

class ColdDataTest : public ::testing::Test {
 protected:
  static constexpr GroupId kOtherGroup{TestCluster::kGroup + 2};  // of the same worker
  static constexpr size_t kReaders = 4;

  static std::string Key(int number) { return fmt::format("k{:04}", number); }
  static Command DeleteOf(int key) {
    Command command;
    command.mutable_delete_()->set_key(Key(key));
    return command;
  }

  // Each value fills a block. The first and the last share theirs with what a start reads.
  void Load(int keys, size_t value_bytes = 5000, uint64_t ttl_ms = 0) {
    node_.SetReplicas({cluster_.SpecOf(1), Other()});
    cluster_.AwaitLeader();
    for (int key = 0; key <= keys + 1; ++key) {
      Command command;
      command.mutable_put()->set_key(Key(key));
      command.mutable_put()->set_value(std::string(value_bytes, 'v'));
      command.mutable_put()->set_ttl_ms(ttl_ms);
      ASSERT_TRUE(cluster_.Await(cluster_.Write(1, command)).ok());
    }
    node_.Stop();
    node_.readers = kReaders;
    node_.Start();
    cluster_.AwaitLeader();
    HoldReaders(true);
  }
  ReplicaSpec Other() const {
    ReplicaSpec spec = cluster_.SpecOf(1, 200);
    spec.group = kOtherGroup;
    return spec;
  }
  void HoldReaders(bool holds) {
    for (ManualLoop* const loop : node_.reader_loops) {
      holds ? loop->Pause() : loop->Resume();
    }
  }
  template <class T>
  bool Waits(const PendingAnswer<T>& pending) {
    cluster_.scheduler.RunFor(milliseconds(50));
    return !pending->answer.has_value();
  }
  template <class T>
  T Release(const PendingAnswer<T>& pending) {
    HoldReaders(false);
    const auto answer = cluster_.Await(pending);
    HoldReaders(true);
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.value_or(T());
  }
  bool IsCached(int key) { return node_.data->IsInMemory(ReplicaId(101), Key(key), nullptr); }
  bool IsStored(int key) { return node_.data->Get(ReplicaId(101), Key(key)).value().has_value(); }
  double Metric(const std::string& name) { return node_.metrics->Sum(name); }
  // Runs the readers until the first prefetch has ended, and applies nothing.
  void PrefetchOnce() {
    cluster_.scheduler.RunFor(milliseconds(50));
    node_.apply_loop->Pause();
    HoldReaders(false);
    cluster_.scheduler.RunFor(milliseconds(50));
  }

  TestCluster cluster_{1};
  TestNode& node_ = cluster_.node(1);
};

TEST_F(ColdDataTest, AReadHoldsUpNoWriteAndShowsItsOwnMoment) {
  Load(3);
  const auto get = cluster_.Get(1, Key(1));
  const auto many = cluster_.GetMany(1, {Key(0), Key(2), Key(3), "new"});
  ASSERT_TRUE(Waits(get) && Waits(many));
  WriteAnswer first;
  for (const std::string& key : {std::string("new"), Key(3), Key(2), Key(1)}) {
    const auto put = cluster_.Put(1, {.key = key, .value = "later"});
    ASSERT_FALSE(Waits(put));
    first = first.applied_index == 0 ? put->answer->value() : first;
  }
  ASSERT_FALSE(Waits(cluster_.Get(1, "new"))) << "a hit needs no reader";
  const ReadAnswer got = Release(get);
  EXPECT_EQ(got.value.size(), 5000U);
  EXPECT_LT(got.applied_index, first.applied_index);
  EXPECT_LT(got.partition_version, first.partition_version);
  std::vector<size_t> sizes;
  for (const ReadAnswer& answer : Release(many)) {
    sizes.push_back(answer.value.size());
  }
  EXPECT_EQ(sizes, (std::vector<size_t>{5000, 5000, 5000, 0}));
}

TEST_F(ColdDataTest, TouchesOfLargeValuesHoldUpNoLock) {
  Load(0);
  ASSERT_FALSE(Waits(cluster_.Put(1, {.key = "large", .value = std::string(64 << 10, 'v')})));
  ASSERT_FALSE(Waits(cluster_.Put(1, {.key = "lock", .value = "mine"})));
  Command touch;
  touch.mutable_touch()->set_key("large");
  const auto first = cluster_.Write(1, touch);
  const auto second = cluster_.Write(1, touch);
  touch.mutable_touch()->set_key("lock");
  touch.mutable_touch()->mutable_condition()->set_if_value("mine");
  EXPECT_FALSE(Waits(cluster_.Write(1, touch)));
  EXPECT_FALSE(Waits(first));
  EXPECT_TRUE(Waits(second)) << "the readers look it up, not the worker";
  Release(second);
}

TEST_F(ColdDataTest, AReadThatItsReplicaDoesNotOutliveIsNotAbsent) {
  Load(1);
  const auto get = cluster_.Get(1, Key(1));
  ASSERT_TRUE(Waits(get));
  node_.SetReplicas({});
  ASSERT_TRUE(Waits(get));
  ASSERT_FALSE(IsStored(1));
  EXPECT_TRUE(Release(get).found);
}

// The first put is applied after the second was proposed, so the published group time lags.
TEST_F(ColdDataTest, AWriteBeforeAColdOneShowsNoLongerTtlThanItHas) {
  Load(1);
  node_.log_loop->Pause();
  ASSERT_TRUE(Waits(cluster_.Put(1, {.key = "first", .value = "v"})));
  node_.log_loop->Resume();
  Command second;
  second.mutable_put()->set_key("second");
  second.mutable_put()->set_ttl_ms(1000);
  const auto put = cluster_.Write(1, second);
  const auto cold = cluster_.Write(1, DeleteOf(1));
  ASSERT_TRUE(cluster_.Await(put).ok());
  const auto read = node_.host->TryLeaseGet(GroupId(TestCluster::kGroup), "second");
  EXPECT_EQ(read.value_or(ReadAnswer()).ttl_ms, 1000);
  EXPECT_TRUE(Waits(cold));
}

TEST_F(ColdDataTest, NothingIsReadForACallerThatHasGone) {
  Load(1);
  EXPECT_EQ(ReasonOf(cluster_.Await(cluster_.Get(1, Key(1))).status()), kv::v1::REASON_DEADLINE);
  HoldReaders(false);
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_FALSE(IsCached(1));
}

TEST_F(ColdDataTest, RefusesReadsBeyondTheKeyspacesShareAndEndsTheOthersAtAStop) {
  Load(1);
  PendingAnswer<ReadAnswer> last;
  for (size_t i = 0; i <= ReaderPool::kWaitingMax / 2; ++i) {
    last = cluster_.Get(1, Key(1));
  }
  EXPECT_EQ(ReasonOf(cluster_.Await(cluster_.Get(1, Key(1))).status()), kv::v1::REASON_QUEUE_FULL);
  ASSERT_TRUE(Waits(last));
  node_.Stop();
  EXPECT_EQ(ReasonOf(cluster_.Await(last).status()), kv::v1::REASON_SHUTTING_DOWN);
}

TEST_F(ColdDataTest, EachWriteThatReadsWaitsForAReaderWhileOtherGroupsGoOn) {
  std::vector<Command> commands(11);
  Load(static_cast<int>(commands.size()));
  const auto key_of = [&](size_t i) { return Key(static_cast<int>(i) + 1); };
  const std::string version = Version::Make(5, 1).ToBytes();
  commands[0].mutable_put()->set_key(key_of(0));
  commands[0].mutable_put()->mutable_condition()->set_if_absent(true);
  commands[1].mutable_delete_()->set_key(key_of(1));
  commands[2].mutable_increment()->set_key(key_of(2));
  commands[3].mutable_touch()->set_key(key_of(3));
  commands[4].mutable_batch()->add_steps()->mutable_delete_()->set_key(key_of(4));
  commands[5].mutable_batch()->set_atomic(true);
  commands[5].mutable_batch()->add_steps()->set_get(key_of(5));
  commands[6].mutable_batch()->set_atomic(true);
  commands[6].mutable_batch()->add_steps()->mutable_check()->set_key(key_of(6));
  commands[7].mutable_merge()->set_key(key_of(7));
  commands[7].mutable_merge()->set_version(version);
  *commands[8].mutable_merges()->add_merges() = commands[7].merge();
  commands[8].mutable_merges()->mutable_merges(0)->set_key(key_of(8));
  commands[9].mutable_forget()->add_records()->set_key(key_of(9));
  commands[10].mutable_sibling_write()->set_key(key_of(10));  // last: these values are no siblings
  for (const Command& command : commands) {
    const auto write = cluster_.Write(1, command);
    ASSERT_TRUE(Waits(write)) << command.DebugString();
    bool other_done = false;
    node_.host->Write(kOtherGroup, DeleteOf(1), {.deadline = cluster_.scheduler.Now() + seconds(1)},
                      [&](const absl::StatusOr<WriteAnswer>& answer) { other_done = answer.ok(); });
    ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return other_done; }));
    HoldReaders(false);
    ASSERT_FALSE(Waits(write));
    HoldReaders(true);
  }
}

TEST_F(ColdDataTest, MultiGetsEndOneAfterAnotherAndAWriteDoesNotWaitForThemAll) {
  Load(100);
  std::vector<PendingAnswer<std::vector<ReadAnswer>>> reads;
  for (int key = 1; key < 100; key += 3) {
    reads.push_back(cluster_.GetMany(1, {Key(key), Key(key + 1), Key(key + 2)}));
  }
  ASSERT_TRUE(Waits(reads.front()));
  const auto removal = cluster_.Delete(1, Key(100));
  ASSERT_TRUE(Waits(removal));
  Release(reads.front());
  Release(removal);
  EXPECT_FALSE(IsCached(97));
}

TEST_F(ColdDataTest, LaterWorkOfTheReplicaKeepsItsOrder) {
  Load(2);
  const auto before = cluster_.Put(1, {.key = Key(2), .value = "before"});
  const auto removal = cluster_.Delete(1, Key(1));
  ASSERT_FALSE(Waits(before)) << "a plain put reads nothing";
  const auto put = cluster_.Put(1, {.key = Key(1), .value = "after"});
  ASSERT_TRUE(Waits(put));
  const auto get = cluster_.Get(1, Key(1));
  ASSERT_TRUE(Waits(get));
  EXPECT_EQ(Release(get).value, "after");
  EXPECT_TRUE(Release(removal).result.existed());
}

TEST_F(ColdDataTest, ARemovalWaitsForEntriesThatWouldElseComeBack) {
  Load(1);
  const auto removal = cluster_.Delete(1, Key(1));
  cluster_.Put(1, {.key = Key(5), .value = "v"});
  ASSERT_TRUE(Waits(removal));
  node_.SetReplicas({});
  ASSERT_TRUE(Waits(removal));
  EXPECT_TRUE(Release(removal).result.existed());
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_TRUE(node_.data->ListReplicas().value().empty());
}

TEST_F(ColdDataTest, APrefetchReadsAheadUpToItsLimitOfKeys) {
  constexpr int kWindow = kPrefetchKeysMax;
  Load(2 * kWindow + 1);
  PendingAnswer<WriteAnswer> last;
  for (int key = 1; key <= 2 * kWindow + 1; ++key) {
    last = cluster_.Write(1, DeleteOf(key));
  }
  PrefetchOnce();
  EXPECT_TRUE(IsCached(kWindow));
  EXPECT_FALSE(IsCached(kWindow + 1));
  node_.apply_loop->Resume();
  EXPECT_TRUE(Release(last).result.existed());
  EXPECT_EQ(Metric("quorate_prefetches_total"), 3);
}

TEST_F(ColdDataTest, APrefetchReadsAheadUpToItsLimitOfBytes) {
  Load(10, kPrefetchBytesMax / 8);
  PendingAnswer<WriteAnswer> last;
  for (int key = 1; key <= 10; ++key) {
    last = cluster_.Write(1, DeleteOf(key));
  }
  PrefetchOnce();
  EXPECT_FALSE(IsCached(10));
  node_.apply_loop->Resume();
  EXPECT_TRUE(Release(last).result.existed());
  EXPECT_EQ(Metric("quorate_prefetches_total"), 2);
}

TEST_F(ColdDataTest, APrefetchOutlastsAWriteInChunks) {
  node_.data_cache_bytes = 1;
  Load(3);
  node_.apply_loop->Pause();
  ASSERT_TRUE(Waits(cluster_.Write(1, DeleteOf(1))));
  ASSERT_TRUE(Waits(cluster_.Put(1, {.key = "large", .value = std::string(2 << 20, 'v')})));
  const auto last = cluster_.Write(1, DeleteOf(3));
  ASSERT_TRUE(Waits(last));
  node_.apply_loop->Resume();
  EXPECT_TRUE(Release(last).result.existed());
  EXPECT_EQ(Metric("quorate_prefetches_total"), 1);
}

TEST_F(ColdDataTest, APrefetchThatWasEvictedDoesNotHoldTheLoop) {
  constexpr int kKeys = 3 * kColdEntriesInTurnMax;
  node_.data_cache_bytes = 1;
  Load(kKeys);
  PendingAnswer<WriteAnswer> last;
  for (int key = 1; key <= kKeys; ++key) {
    last = cluster_.Write(1, DeleteOf(key));
  }
  PrefetchOnce();
  node_.apply_loop->Resume();
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return !IsStored(1); }));
  EXPECT_TRUE(IsStored(kKeys)) << "the first turn has applied all";
  EXPECT_TRUE(Release(last).result.existed());
  EXPECT_EQ(Metric("quorate_prefetches_total"), 1);
}

TEST_F(ColdDataTest, RecordsAreLoadedBeforeTheyExpire) {
  Load(30, 5000, /*ttl_ms=*/10'000);
  ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return Metric("quorate_prefetches_total") > 0; }));
  PrefetchOnce();
  EXPECT_TRUE(IsCached(1));
  EXPECT_TRUE(IsStored(1));
  node_.apply_loop->Resume();
  EXPECT_TRUE(
      cluster_.scheduler.RunUntil([&] { return Metric("quorate_expired_records_total") == 32; }));
}

TEST_F(ColdDataTest, ADigestIsReadByAReaderFirst) {
  Load(1);
  const auto digest = std::make_shared<Pending<DigestAnswer>>();
  node_.host->Digest(
      GroupId(TestCluster::kGroup), {.deadline = cluster_.scheduler.Now() + seconds(5)},
      [digest](absl::StatusOr<DigestAnswer> answer) { digest->answer = std::move(answer); });
  ASSERT_TRUE(Waits(digest));
  PrefetchOnce();
  EXPECT_TRUE(IsCached(1));
  node_.apply_loop->Resume();
  EXPECT_EQ(Release(digest).records, 3U);
}

TEST_F(ColdDataTest, PagesAreReadSideBySideOnHalfOfTheReaders) {
  Load(1);
  PendingAnswer<PageAnswer> last;
  for (size_t i = 0; i < 2 * kReaders; ++i) {
    last = cluster_.ReadPage(1, {.begin = "", .end = "", .limit = 1, .bytes_max = 1000});
  }
  ASSERT_TRUE(Waits(last));
  EXPECT_EQ(Metric("quorate_reader_queue_length"), kReaders / 2);
  EXPECT_EQ(Release(last).entries.size(), 1U);
}

}  // namespace
}  // namespace quorate::testing
