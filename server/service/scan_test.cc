// Pages whose shares come on several threads at once; what a page holds is
// key_value_service_test's.
#include "server/service/scan.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "common/mutex.h"
#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/cluster/peers/liveness.h"
#include "server/exchange/page_exchange.h"
#include "server/quorum/coordinator.h"
#include "server/quorum/test_owner_client.h"
#include "server/service/test_service_context.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

constexpr int kPartitions = 16;
constexpr int kThreads = 3;
constexpr int kEntries = 20;  // of each
constexpr int kScans = 3000;

// Shares that were asked for, answered by threads.
class Answerers {
 public:
  using Done = Callback<internal::v1::ReadPageResponse>;

  Answerers() {
    for (int i = 0; i < kThreads; ++i) {
      threads_.emplace_back([this] { Run(); });
    }
  }
  ~Answerers() {
    {
      const MutexLock lock(&mutex_);
      ended_ = true;
    }
    changed_.NotifyAll();
    for (std::thread& thread : threads_) {
      thread.join();
    }
  }

  void Ask(uint64_t group, Done done) {
    {
      const MutexLock lock(&mutex_);
      asked_.emplace_back(group, std::move(done));
    }
    changed_.NotifyOne();
  }

 private:
  void Run() {
    while (true) {
      mutex_.Lock();
      while (asked_.empty() && !ended_) {
        changed_.Wait(&mutex_);
      }
      if (asked_.empty()) {
        mutex_.Unlock();
        return;
      }
      auto [group, done] = std::move(asked_.front());
      asked_.pop_front();
      mutex_.Unlock();
      internal::v1::ReadPageResponse response;
      response.set_served(true);
      for (int i = 0; i < kEntries; ++i) {
        response.add_entries()->set_key(fmt::format("key{:02}{:02}", i, group));
      }
      done(std::move(response));
    }
  }

  Mutex mutex_;
  CondVar changed_;
  std::deque<std::pair<uint64_t, Done>> asked_ ABSL_GUARDED_BY(mutex_);
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

internal::v1::ClusterState State() {
  internal::v1::ClusterState state;
  state.set_epoch(1);
  kv::v1::Keyspace* keyspace = state.add_keyspaces();
  keyspace->set_name("k");
  for (int i = 0; i < kPartitions; ++i) {
    kv::v1::PartitionPlacement* placement = keyspace->add_partitions();
    placement->set_partition(static_cast<uint32_t>(i));
    placement->set_group_id(static_cast<uint64_t>(i));
    placement->add_replicas()->set_node_id(2);
  }
  return state;
}

// The first page of all partitions.
absl::StatusOr<PageAnswer> ScanAll(ServiceContext* context,
                                   const std::shared_ptr<const ClusterView>& view) {
  ScanPlan plan;
  plan.view = view;
  for (const auto& placement : view->keyspace("k")->partitions()) {
    plan.partitions.push_back(&placement);
  }
  plan.limit = 1000;
  plan.page_bytes = 1 << 20;
  plan.deadline = context->clock->Now() + std::chrono::hours(1);
  const auto promise = std::make_shared<std::promise<absl::StatusOr<PageAnswer>>>();
  auto future = promise->get_future();
  ScanOperation::Run(context, std::move(plan), [promise](absl::StatusOr<PageAnswer> page) {
    promise->set_value(std::move(page));
  });
  return future.get();
}

// A node on which nothing is led.
class ScanTest : public ::testing::Test {
 protected:
  ScanTest() {
    context_.clock = &clock_;
    context_.control = &loop_;
    context_.host = &host_;
    context_.view = &published_;
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  Answerers answerers_;
  PublishedView published_;
  fakes::FakeServiceContext context_;
};

// A page without an entry would end the scan, and what follows be missing without a word.
TEST_F(ScanTest, ThePageIsTakenOnceWhoeverSeesTheLastShare) {
  context_.ask_page = [&](NodeId /*node*/, const internal::v1::ReadPageRequest& request,
                          MonotonicTime /*until*/, Answerers::Done done) {
    answerers_.Ask(request.group_id(), std::move(done));
  };
  const auto view = std::make_shared<const ClusterView>(State(), NodeId(1));
  for (int i = 0; i < kScans; ++i) {
    const auto page = ScanAll(&context_, view);
    ASSERT_TRUE(page.ok()) << page.status();
    ASSERT_EQ(page->entries.size(), kPartitions * kEntries) << "scan " << i;
    ASSERT_FALSE(page->more);
  }
}

// The deadline is an hour away.
TEST_F(ScanTest, AScanThatWasAnsweredLeavesNoTimerBehind) {
  context_.ask_page = [&](NodeId /*node*/, const internal::v1::ReadPageRequest& request,
                          MonotonicTime /*until*/, Answerers::Done done) {
    answerers_.Ask(request.group_id(), std::move(done));
  };
  EXPECT_TRUE(ScanAll(&context_, std::make_shared<const ClusterView>(State(), NodeId(1))).ok());
  EXPECT_EQ(clock_.waiting(), 0U);
}

// Method: half of all partitions have a node first that is silent, and would not answer. Oracle: it
// is not asked, so the scan takes no time; where no owner is heard from, the first is asked.
TEST_F(ScanTest, WhoSeemsDownIsNotAskedFirst) {
  std::atomic<int> asked_silent{0};
  Liveness liveness(&clock_, std::chrono::seconds(3));
  context_.liveness = &liveness;
  liveness.Knows(NodeId(2));
  clock_.RunFor(std::chrono::seconds(4));
  context_.ask_page = [&](NodeId node, const internal::v1::ReadPageRequest& request,
                          MonotonicTime /*until*/, Answerers::Done done) {
    asked_silent += node == NodeId(2) ? 1 : 0;
    answerers_.Ask(request.group_id(), std::move(done));
  };
  internal::v1::ClusterState state = State();
  for (auto& placement : *state.mutable_keyspaces(0)->mutable_partitions()) {
    if (placement.partition() % 2 == 1) {
      placement.mutable_replicas(0)->set_node_id(4);
    }
    placement.add_replicas()->set_node_id(3);
  }
  const auto view = std::make_shared<const ClusterView>(std::move(state), NodeId(1));
  EXPECT_TRUE(ScanAll(&context_, view).ok());
  EXPECT_EQ(asked_silent, 0);
  liveness.Knows(NodeId(3));
  liveness.Knows(NodeId(4));
  clock_.RunFor(std::chrono::seconds(4));
  EXPECT_TRUE(ScanAll(&context_, view).ok());
  EXPECT_EQ(asked_silent, (kPartitions + 1) / 2);
}

// Method: one share is refused after the caller has gone; the others would answer.
TEST_F(ScanTest, NobodyIsAskedForWhoeverHasGone) {
  std::vector<Answerers::Done> asked;
  context_.ask_page = [&](NodeId /*node*/, const internal::v1::ReadPageRequest& /*request*/,
                          MonotonicTime /*until*/,
                          Answerers::Done done) { asked.push_back(std::move(done)); };
  const auto view = std::make_shared<const ClusterView>(State(), NodeId(1));
  ScanPlan plan;
  plan.view = view;
  for (const auto& placement : view->keyspace("k")->partitions()) {
    plan.partitions.push_back(&placement);
  }
  plan.deadline = clock_.Now() + std::chrono::hours(1);
  plan.given_up = std::make_shared<std::atomic<bool>>(false);
  const auto given_up = plan.given_up;
  std::optional<absl::StatusOr<PageAnswer>> page;
  ScanOperation::Run(&context_, std::move(plan),
                     [&page](absl::StatusOr<PageAnswer> answer) { page = std::move(answer); });
  const size_t before = asked.size();
  given_up->store(true);
  asked.front()(absl::UnavailableError("for now"));
  clock_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(asked.size(), before);
  ASSERT_TRUE(page.has_value());
  EXPECT_FALSE(page->ok());
}

// Oracle: shares that wait to be read are told so, and not only the caller.
TEST_F(ScanTest, SharesOfAScanThatFailedAreGivenUp) {
  std::vector<Answerers::Done> asked;
  context_.ask_page = [&](NodeId /*node*/, const internal::v1::ReadPageRequest& /*request*/,
                          MonotonicTime /*until*/,
                          Answerers::Done done) { asked.push_back(std::move(done)); };
  const auto view = std::make_shared<const ClusterView>(State(), NodeId(1));
  ScanPlan plan;
  plan.view = view;
  plan.partitions.push_back(&view->keyspace("k")->partitions(1));
  plan.deadline = clock_.Now() + std::chrono::seconds(3);
  plan.given_up = std::make_shared<std::atomic<bool>>(false);
  const auto given_up = plan.given_up;
  bool failed = false;
  ScanOperation::Run(&context_, std::move(plan),
                     [&](const absl::StatusOr<PageAnswer>& page) { failed = !page.ok(); });
  EXPECT_FALSE(given_up->load());
  clock_.RunFor(std::chrono::seconds(3));
  EXPECT_TRUE(failed);
  EXPECT_TRUE(given_up->load());
}

TEST_F(ScanTest, AScanEndsWithTheReasonOfAnotherNodesRefusal) {
  const std::map<kv::v1::Reason, kv::v1::Reason> endings = {
      {kv::v1::REASON_CORRUPT, kv::v1::REASON_CORRUPT},
      {kv::v1::REASON_QUEUE_FULL, kv::v1::REASON_QUEUE_FULL},
      {kv::v1::REASON_NOT_LEADER, kv::v1::REASON_NO_LEADER},
      {kv::v1::REASON_UNSPECIFIED, kv::v1::REASON_NO_LEADER}};
  const auto view = std::make_shared<const ClusterView>(State(), NodeId(1));
  for (const auto& [refusal, ending] : endings) {
    internal::v1::ReadPageResponse response;
    response.set_reason(refusal);
    context_.ask_page = [response](
                            NodeId /*node*/, const internal::v1::ReadPageRequest& /*request*/,
                            MonotonicTime /*until*/, Answerers::Done done) { done(response); };
    ScanPlan plan;
    plan.view = view;
    plan.partitions.push_back(&view->keyspace("k")->partitions(1));
    plan.deadline = clock_.Now() + std::chrono::seconds(1);
    absl::Status status;
    ScanOperation::Run(
        &context_, std::move(plan),
        [&status](const absl::StatusOr<PageAnswer>& page) { status = page.status(); });
    clock_.RunFor(std::chrono::seconds(2));
    EXPECT_EQ(ReasonOf(status), ending) << status;
  }
}

// Oracle: an answer before any time has passed, since the coordinator knows it without asking.
TEST_F(ScanTest, TooFewOwnersOfAQuorumKeyspaceAreToldAtOnce) {
  fakes::FakeQuorumContext quorum(&clock_, &loop_);
  quorum.seems_alive = [](NodeId /*node*/) { return false; };
  Coordinator coordinator(&quorum, /*boot=*/1);
  context_.coordinator = &coordinator;
  QuorumPartition partition;
  partition.self = NodeId(1);
  partition.owners.push_back({.replica = ReplicaId(12), .node = NodeId(2)});
  const auto view = std::make_shared<const ClusterView>(State(), NodeId(1));
  ScanPlan plan;
  plan.view = view;
  plan.partitions.push_back(&view->keyspace("k")->partitions(0));
  plan.quorum.push_back(partition);
  plan.deadline = clock_.Now() + std::chrono::hours(1);
  std::optional<absl::StatusOr<PageAnswer>> page;
  ScanOperation::Run(&context_, std::move(plan),
                     [&page](absl::StatusOr<PageAnswer> answer) { page = std::move(answer); });
  ASSERT_TRUE(page.has_value());
  EXPECT_EQ(ReasonOf(page->status()), kv::v1::REASON_TOO_FEW_OWNERS) << page->status();
}

// Scans for 50 keys, of partitions that answer after `delay_`.
class ShortScanTest : public ScanTest {
 protected:
  static constexpr size_t kLimit = 50;

  ShortScanTest() {
    context_.coordinator = &coordinator_;
    context_.ask_page = [this](NodeId /*node*/, const internal::v1::ReadPageRequest& request,
                               MonotonicTime /*until*/, Answerers::Done done) {
      loop_.PostAt(clock_.Now() + delay_,
                   [this, request, done = std::move(done)]() mutable { done(Read(request)); });
    };
    quorum_.seems_alive = [](NodeId /*node*/) { return true; };
    quorum_.ask_page = [this](const QuorumPartition& partition, const QuorumPartition::Owner&,
                              const PageQuery& query, MonotonicTime, Callback<PageAnswer> done) {
      PageAnswer page = PageAnswerOf(Read(PageRequestOf(GroupId(partition.group), query)));
      for (uint32_t i = 0; i < page.entries.size(); ++i) {
        if (page.entries[i].key() == hidden_key_) {
          page.deleted.push_back(i);
        }
      }
      done(std::move(page));
    };
  }

  // Stores the keys 0000 to 1599. Each run of that many neighbours shares a partition.
  void Fill(int run) {
    keys_.clear();
    for (int i = 0; i < 1600; ++i) {
      keys_[i / run % kPartitions].insert(fmt::format("{:04}", i));
    }
  }
  // Returns the page's first key, last key and size.
  std::string Scan(KeyOrder order = {}) {
    ScanPlan plan;
    plan.view = std::make_shared<const ClusterView>(State(), NodeId(1));
    for (const auto& placement : plan.view->keyspace("k")->partitions()) {
      plan.partitions.push_back(&placement);
      if (!hidden_key_.empty()) {
        plan.quorum.emplace_back().group = placement.group_id();
        plan.quorum.back().owners.push_back({.replica = ReplicaId(12), .node = NodeId(2)});
      }
    }
    plan.limit = kLimit;
    plan.page_bytes = 1 << 20;
    plan.order = order;
    plan.deadline = clock_.Now() + std::chrono::seconds(3);
    PageAnswer page;
    ScanOperation::Run(&context_, std::move(plan), [&page](absl::StatusOr<PageAnswer> answer) {
      page = std::move(answer).value_or(PageAnswer());
    });
    clock_.RunFor(std::chrono::seconds(3));
    if (page.entries.empty()) {
      return "";
    }
    EXPECT_TRUE(page.more);
    EXPECT_EQ(page.through, page.entries.back().key());
    return fmt::format("{}..{}: {}", page.entries[0].key(), page.through, page.entries.size());
  }

  std::map<uint64_t, std::set<std::string>> keys_;  // by partition
  std::string hidden_key_;  // if set: a quorum keyspace, whose owner counts this key
  Duration delay_ = std::chrono::milliseconds(10);
  int requests_ = 0;
  size_t entries_sent_ = 0;

 private:
  internal::v1::ReadPageResponse Read(const internal::v1::ReadPageRequest& request) {
    const std::set<std::string>& all = keys_[request.group_id()];
    std::vector<std::string> keys(
        all.lower_bound(request.begin()),
        request.end().empty() ? all.end() : all.lower_bound(request.end()));
    if (request.reverse()) {
      std::ranges::reverse(keys);
    }
    internal::v1::ReadPageResponse page;
    page.set_served(true);
    page.set_more(keys.size() > request.limit());
    keys.resize(std::min<size_t>(keys.size(), request.limit()));
    for (const std::string& key : keys) {
      page.add_entries()->set_key(key);
    }
    ++requests_;
    entries_sent_ += keys.size();
    return page;
  }

  fakes::FakeQuorumContext quorum_{&clock_, &loop_};
  Coordinator coordinator_{&quorum_, /*boot=*/1};
};

TEST_F(ShortScanTest, EachPartitionSendsLittleMoreThanItsShare) {
  Fill(/*run=*/1);
  EXPECT_EQ(Scan(), "0000..0049: 50");
  EXPECT_EQ(requests_, kPartitions);
  EXPECT_LE(entries_sent_, 3 * kLimit);
}

TEST_F(ShortScanTest, ThePageIsFullHoweverUnevenlyItsKeysAreSpread) {
  for (const int run : {4, 9, 10, 30, 100, 1600}) {
    Fill(run);
    EXPECT_EQ(Scan(), "0000..0049: 50") << run;
    EXPECT_EQ(Scan({.reverse = true}), "1599..1550: 50") << run;
  }
}

// One atomic batch moves a key between the two reads of its partition.
TEST_F(ShortScanTest, APartitionThatIsReadAgainShowsOnlyItsLaterState) {
  Fill(/*run=*/100);
  loop_.PostAt(clock_.Now() + delay_ * 3 / 2, [this] {
    keys_[0].erase("0000");
    keys_[0].insert("0030 moved");
  });
  EXPECT_EQ(Scan(), "0001..0049: 50");
}

TEST_F(ShortScanTest, ThePageEndsEarlyOnlyWithoutTimeToReadAgainAndSkipsNoKey) {
  Fill(/*run=*/100);
  delay_ = std::chrono::milliseconds(900);
  EXPECT_EQ(Scan(), "0000..0049: 50");
  delay_ = std::chrono::milliseconds(1100);
  EXPECT_EQ(Scan(), "0000..0008: 9");
}

TEST_F(ShortScanTest, AHiddenRecordInAnOwnersShareDoesNotEndThePage) {
  Fill(/*run=*/30);
  hidden_key_ = "0003";
  EXPECT_EQ(Scan(), "0000..0050: 50");
}

// Partitions of which each answer looks at three keys at most, and takes 5 ms.
class DeletedKeysTest : public ScanTest {
 protected:
  static constexpr Duration kPageTime = std::chrono::milliseconds(100);
  static constexpr int kKeys = 8000;

  DeletedKeysTest() {
    context_.ask_page = [this](NodeId /*node*/, const internal::v1::ReadPageRequest& request,
                               MonotonicTime /*until*/, Answerers::Done done) {
      EXPECT_GT(request.reading_ms_max(), 0U);
      loop_.PostAt(clock_.Now() + std::chrono::milliseconds(5),
                   [this, request, done = std::move(done)]() mutable { done(Look(request)); });
    };
  }

  // Keys of all partitions, and whether each is there.
  std::map<std::string, bool> keys_;

  // What follows `after`.
  absl::StatusOr<PageAnswer> Next(const std::string& after, uint64_t limit) {
    ScanPlan plan;
    plan.view = view_;
    for (const auto& placement : view_->keyspace("k")->partitions()) {
      plan.partitions.push_back(&placement);
    }
    plan.begin = after.empty() ? "" : after + '\0';
    plan.limit = limit;
    plan.page_bytes = 1000;
    plan.deadline = clock_.Now() + kPageTime;
    std::optional<absl::StatusOr<PageAnswer>> page;
    ScanOperation::Run(&context_, std::move(plan),
                       [&page](absl::StatusOr<PageAnswer> answer) { page = std::move(answer); });
    clock_.RunFor(kPageTime * 3 / 4);
    return page.value_or(absl::DeadlineExceededError("it does not end early enough"));
  }
  static size_t PartitionOf(const std::string& key) {
    return std::hash<std::string>()(key) % kPartitions;
  }

 private:
  internal::v1::ReadPageResponse Look(const internal::v1::ReadPageRequest& request) {
    internal::v1::ReadPageResponse page;
    page.set_served(true);
    int looked_at = 0;
    for (auto at = keys_.lower_bound(request.begin()); at != keys_.end(); ++at) {
      const auto& [key, there] = *at;
      if (!request.end().empty() && key >= request.end()) {
        break;
      }
      if (PartitionOf(key) != request.group_id()) {
        continue;
      }
      if (looked_at == 3 || static_cast<uint64_t>(page.entries_size()) == request.limit()) {
        page.set_more(true);
        break;
      }
      ++looked_at;
      page.set_through(key);
      if (there) {
        page.add_entries()->set_key(key);
      }
    }
    if (!page.more()) {
      page.clear_through();
    }
    return page;
  }

  const std::shared_ptr<const ClusterView> view_ =
      std::make_shared<const ClusterView>(State(), NodeId(1));
};

// Method: one key in a thousand is there, and others come and go between the pages. Oracle: a scan
// by pages gets to its end, each page in time, and shows whatever was there all the time once.
TEST_F(DeletedKeysTest, PagesWithoutAnEntryGetAScanBehindDeletedKeys) {
  const auto stays = [](int i) { return i % 1000 == 777; };
  for (int i = 0; i < kKeys; ++i) {
    keys_[fmt::format("{:04}", i)] = stays(i);
  }
  int changed = 0;
  for (const uint64_t limit : {1, 3, 1000}) {
    std::vector<std::string> stayed;
    int empty = 0;
    std::string after;
    for (bool more = true; more;) {
      const auto page = Next(after, limit);
      ASSERT_TRUE(page.ok()) << page.status();
      empty += page->entries.empty() ? 1 : 0;
      std::string last = after;
      for (const auto& entry : page->entries) {
        EXPECT_GT(entry.key(), last);
        last = entry.key();
        if (stays(std::stoi(last))) {
          stayed.push_back(last);
        }
      }
      more = page->more;
      if (more) {
        ASSERT_GT(page->through, after);
        ASSERT_GE(page->through, last);
        after = page->through;
        changed = (changed + 997) % kKeys;
        if (!stays(changed)) {
          keys_[fmt::format("{:04}", changed)] ^= true;
        }
      }
    }
    ASSERT_EQ(stayed.size(), kKeys / 1000) << "limit " << limit;
    EXPECT_TRUE(std::is_sorted(stayed.begin(), stayed.end()));
    EXPECT_GT(empty, 0);
  }
}

}  // namespace
}  // namespace quorate
