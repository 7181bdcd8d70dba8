// Watches over four nodes whose lines the test speaks for.
#include "client/src/watch/watch_call.h"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/node_error.h"
#include "client/src/transport/test_transport.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "quorate/explain.h"
#include "quorate/keyspace.h"

namespace quorate::client {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class WatchCallTest : public testing::Test {
 protected:
  WatchCallTest() {
    state_.set_cluster_id("000000000000002a0000000000000000");
    state_.set_epoch(3);
    for (uint64_t id = 1; id <= 4; ++id) {
      auto* const node = state_.add_nodes();
      node->set_node_id(id);
      node->set_address("n" + std::to_string(id));
    }
    state_.add_keyspaces()->set_name("orders");
    auto* const partition = state_.mutable_keyspaces(0)->add_partitions();
    partition->set_group_id(10);
    for (const uint64_t id : {3u, 1u, 2u}) {
      partition->add_replicas()->set_node_id(id);
    }
    transport_.state = [this](const std::string&, const kv::v1::GetClusterStateRequest&) {
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state_};
    };
    ClientCoreOptions options;
    options.endpoints = {"n1"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    options.inflight_max = 1;
    core_ = std::make_shared<ClientCore>(options);
  }
  ~WatchCallTest() override { core_->Close(); }

  // A put of each letter of `keys`.
  static kv::v1::WatchResponse Told(const std::string& token, const std::string& keys = "") {
    kv::v1::WatchResponse response;
    response.set_resume_token(token);
    for (const char key : keys) {
      auto* const event = response.add_events();
      event->set_kind(kv::v1::WATCH_EVENT_KIND_PUT);
      event->set_key(std::string(1, key));
    }
    return response;
  }
  static kv::v1::WatchResponse Stalled(const std::string& token) {
    kv::v1::WatchResponse response = Told(token);
    response.add_stalled_partitions(0);
    return response;
  }
  static absl::Status Error(kv::v1::Reason reason) {
    return MakeError(reason, kv::v1::OUTCOME_NOT_DONE, "said the test");
  }

  // Asks for one update after the other, from within the handler.
  void Follow(const WatchOptions& options = {}, const std::string& keyspace = "orders") {
    call_ = core_->Watch(keyspace, {.key = "k"}, options);
    AskOn();
    time_.RunFor(milliseconds(10));
  }
  void AskOn() {
    call_->Next([this](WatchUpdate update) {
      updates_.push_back(std::move(update));
      if (updates_.back().ok()) {
        AskOn();
      }
    });
  }
  void AskOnce() {
    call_->Next([this](WatchUpdate update) { updates_.push_back(std::move(update)); });
    time_.RunFor(milliseconds(10));
  }
  bool AwaitEnd() {
    return time_.RunUntil([this] { return !updates_.empty() && !updates_.back().ok(); });
  }
  TestLine& line() { return *transport_.lines.at(transport_.lines.size() - 1); }
  [[nodiscard]] std::vector<std::string> Asked() const {
    std::vector<std::string> addresses;
    addresses.reserve(transport_.lines.size());
    for (const auto& each : transport_.lines) {
      addresses.push_back(each->address);
    }
    return addresses;
  }
  [[nodiscard]] std::string Keys() const {
    std::string keys;
    for (const WatchUpdate& update : updates_) {
      for (const WatchEvent& event : update.events) {
        keys += event.key;
      }
    }
    return keys;
  }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  kv::v1::GetClusterStateResponse state_;
  std::shared_ptr<ClientCore> core_;
  std::shared_ptr<WatchCall> call_;
  std::vector<WatchUpdate> updates_;
};

TEST_F(WatchCallTest, CarriesItsOptionsAndLeavesOutKindsThatItDoesNotKnow) {
  Follow({.from_now = true, .resume_token = "t0", .fail_on_gap = true, .keys_only = true});
  const kv::v1::WatchRequest& request = line().request;
  EXPECT_EQ(request.header().cluster(), 42u);
  EXPECT_EQ(request.key() + request.resume_token(), "kt0");
  EXPECT_TRUE(request.from_now() && request.fail_on_gap() && request.keys_only());
  kv::v1::WatchResponse response = Told("t1", "abcdefgh");
  for (int i = 0; i < 8; ++i) {
    response.mutable_events(i)->set_kind(static_cast<kv::v1::WatchEventKind>(i));
    response.mutable_events(i)->set_as_of(std::string(16, '\7'));
  }
  line().Say(response);
  std::string kinds;
  for (const WatchEvent& event : updates_.at(0).events) {
    kinds += PrintedText(event.kind) + " ";
    EXPECT_EQ(event.as_of.bytes[0], 7);
  }
  EXPECT_EQ(kinds, "put delete expire present ready reset ");
}

TEST_F(WatchCallTest, GoesOnWithTheLastTokenAtTheReplicasInTheirOrderAndThenElsewhere) {
  Follow();
  line().Say(Told("t1", "a"));
  line().Say(Error(kv::v1::REASON_SHUTTING_DOWN));
  EXPECT_EQ(line().request.resume_token(), "t1");
  line().Say(Told("t2", "b"));
  line().Say(absl::UnavailableError("connection reset"));
  kv::v1::ErrorDetail later;
  later.set_reason(static_cast<kv::v1::Reason>(63));
  line().Say(ErrorOfUnknownReason(static_cast<int>(absl::StatusCode::kUnavailable), later, "new"));
  EXPECT_THAT(Asked(), ElementsAre("n3", "n1", "n2", "n4"));
  EXPECT_EQ(line().request.resume_token(), "t2");
  EXPECT_EQ(Keys(), "ab");
  EXPECT_TRUE(updates_.back().ok());
}

TEST_F(WatchCallTest, LeavesASilentNodeAndDropsWhatThatSaysLate) {
  Follow();
  TestLine& first = line();
  first.Say(Told("t1", "a"));
  time_.RunFor(seconds(11));
  EXPECT_FALSE(first.closed);
  time_.RunFor(seconds(2));
  EXPECT_TRUE(first.closed);
  first.Say(Told("late", "b"));
  EXPECT_EQ(line().request.resume_token(), "t1");
  line().Say(Told("t2", "b"));
  EXPECT_EQ(Keys(), "ab");
  EXPECT_EQ(updates_.back().resume_token, "t2");
}

TEST_F(WatchCallTest, ReadsNothingAheadAndDoesNotTakeASlowReaderForSilence) {
  call_ = core_->Watch("orders", {}, {.give_up_after = seconds(1)});
  time_.RunFor(hours(1));
  AskOnce();
  line().Say(Told("t1", "a"));
  line().Say(Told("t2", "b"));
  time_.RunFor(hours(1));
  EXPECT_EQ(line().waiting.size(), 1u);
  AskOnce();
  EXPECT_EQ(Keys(), "ab");
  EXPECT_THAT(Asked(), ElementsAre("n3"));
}

TEST_F(WatchCallTest, LeavesEachNodeInTurnThatHasBeenStalledForTenSeconds) {
  Follow();
  line().Say(Stalled("t"));
  time_.RunFor(seconds(9));
  line().Say(Told("t"));
  for (int i = 0; i < 6; ++i) {
    time_.RunFor(seconds(5));
    EXPECT_EQ(transport_.lines.size(), i < 3 ? 1u : 2u);
    line().Say(Stalled("t" + std::to_string(i)));
  }
  EXPECT_THAT(Asked(), ElementsAre("n3", "n1", "n2"));
  EXPECT_EQ(line().request.resume_token(), "t5");
  EXPECT_THAT(updates_.back().stalled_partitions, ElementsAre(0));
}

TEST_F(WatchCallTest, TriesForEverWithPausesEvenWhereEachNodeAnswersFirst) {
  transport_.watch = [](TestLine& opened) {
    opened.Say(Told("t"));
    opened.Say(Error(kv::v1::REASON_NO_LEADER));
  };
  Follow();
  time_.RunFor(seconds(100));
  EXPECT_TRUE(updates_.back().ok());
  EXPECT_GT(transport_.lines.size(), 4u * 150);  // a round each 320 to 640 ms
  EXPECT_LT(transport_.lines.size(), 4u * 320);
}

TEST_F(WatchCallTest, GivesUpWhenNodesOnlyBeginItOrSayNothing) {
  transport_.watch = [](TestLine& opened) {
    opened.Say(Told("t"));
    opened.Say(Error(kv::v1::REASON_NO_LEADER));
  };
  const MonotonicTime begun = time_.Now();
  Follow({.give_up_after = seconds(3)});
  ASSERT_TRUE(AwaitEnd());
  EXPECT_EQ(time_.Now() - begun, seconds(3));
  EXPECT_EQ(updates_.back().reason, Reason::kCannotServe);
  EXPECT_EQ(updates_.back().resume_token, "t");

  transport_.watch = nullptr;
  updates_.clear();
  Follow({.give_up_after = seconds(3)});
  ASSERT_TRUE(AwaitEnd());
  EXPECT_EQ(time_.Now() - begun, seconds(6));
  EXPECT_EQ(updates_.back().reason, Reason::kUnreachable);
  EXPECT_TRUE(line().closed);
}

TEST_F(WatchCallTest, DoesNotGiveUpBetweenMessagesNorAtTheFirstFailure) {
  Follow({.give_up_after = seconds(1)});
  line().Say(Told("t1"));
  time_.RunFor(seconds(5));
  line().Say(absl::UnavailableError("connection reset"));
  line().Say(Told("t2", "a"));
  EXPECT_EQ(Keys(), "a");
}

TEST_F(WatchCallTest, WaitsAsAdvisedWhereANodeIsFull) {
  Follow();
  kv::v1::ErrorDetail full;
  full.set_reason(kv::v1::REASON_QUEUE_FULL);
  full.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  full.set_retry_delay_ms(1000);
  line().Say(MakeError(full, "too many watches"));
  time_.RunFor(milliseconds(999));
  EXPECT_THAT(Asked(), ElementsAre("n3"));
  time_.RunFor(seconds(1));
  line().Say(absl::ResourceExhaustedError("Buffers full"));
  time_.RunFor(seconds(1));
  EXPECT_THAT(Asked(), ElementsAre("n3", "n1", "n2"));
}

TEST_F(WatchCallTest, EndsAtRefusalsThatDoNotPassAndSaysSoAgain) {
  const std::pair<kv::v1::Reason, Reason> cases[] = {
      {kv::v1::REASON_CHANGES_GONE, Reason::kRefused},
      {kv::v1::REASON_NEEDS_RAFT, Reason::kRefused},
      {kv::v1::REASON_INVALID_FIELD, Reason::kInvalidArgument},
      {kv::v1::REASON_KEYSPACE_NOT_FOUND, Reason::kKeyspaceNotFound},
      {kv::v1::REASON_NOT_AVAILABLE_YET, Reason::kNotAvailableYet}};
  for (const auto& [said, reason] : cases) {
    updates_.clear();
    Follow();
    line().Say(Told("t1"));
    line().Say(Error(said));
    AskOnce();
    ASSERT_EQ(updates_.size(), 3u);
    EXPECT_EQ(updates_[2].reason, reason);
    EXPECT_EQ(updates_[2].exact_reason(), static_cast<ExactReason>(said));
    EXPECT_EQ(updates_[2].attempts, 1);
  }
}

TEST_F(WatchCallTest, BelievesThatThereIsNoSuchKeyspaceOnlyWhenTheClusterSaysSo) {
  Follow();
  line().Say(Error(kv::v1::REASON_KEYSPACE_NOT_FOUND));
  time_.RunFor(milliseconds(10));
  EXPECT_THAT(Asked(), ElementsAre("n3", "n1"));
  state_.set_epoch(4);
  state_.clear_keyspaces();
  line().Say(Error(kv::v1::REASON_KEYSPACE_NOT_FOUND));
  ASSERT_TRUE(AwaitEnd());
  EXPECT_EQ(updates_.back().reason, Reason::kKeyspaceNotFound);
}

TEST_F(WatchCallTest, AnswersThatComeAtOnceDoNotNest) {
  constexpr size_t kMessages = 20'000;
  transport_.watch = [](TestLine& opened) { opened.waiting.assign(kMessages, Told("t")); };
  call_ = core_->Watch("orders", {}, {});
  size_t count = 0;
  bool inside = false;
  std::function<void()> ask = [&] {
    call_->Next([&](const WatchUpdate&) {
      ASSERT_FALSE(std::exchange(inside, true));
      if (++count < kMessages) {
        ask();
      }
      inside = false;
    });
  };
  ask();
  time_.RunFor(seconds(1));
  EXPECT_EQ(count, kMessages);
}

TEST_F(WatchCallTest, CancelAndCloseEndAnOpenNextOnceAndLeaveNothing) {
  Follow();
  const std::weak_ptr<WatchCall> first = call_;
  call_->Cancel();
  call_->Cancel();
  EXPECT_TRUE(line().closed);
  line().Say(Told("late", "a"));
  Follow();
  EXPECT_TRUE(first.expired());
  core_->Close();
  EXPECT_TRUE(line().closed);
  Follow();
  ASSERT_EQ(updates_.size(), 3u);
  for (const WatchUpdate& update : updates_) {
    EXPECT_EQ(update.reason, Reason::kCancelled);
  }
  EXPECT_EQ(time_.waiting(), 0u);
}

TEST_F(WatchCallTest, WatchesOfManyPartitionsAreSpreadAndDoNotCountAsInFlight) {
  auto* const keyspace = state_.mutable_keyspaces(0);
  const kv::v1::PartitionPlacement first = keyspace->partitions(0);
  *keyspace->add_partitions() = first;
  keyspace->mutable_partitions(1)->set_partition(1);
  for (const char* const prefix : {"{tag}", "any"}) {
    transport_.lines.clear();
    for (int i = 0; i < 40; ++i) {
      core_->Watch("orders", {.prefix = prefix}, {})->Next([](const WatchUpdate&) {});
    }
    time_.RunFor(seconds(1));
    ASSERT_EQ(transport_.lines.size(), 40u);
    EXPECT_EQ(Asked() == std::vector<std::string>(40, "n3"), prefix[0] == '{');
  }
}

TEST_F(WatchCallTest, ALoopsTokenNeverStandsForEventsThatItHasNotSeen) {
  Follow();  // so that the keyspace is known, and answers come at once
  transport_.watch = [](TestLine& opened) {
    opened.waiting = {Told("t1", "ab"), Told("t2"), Told("t3", "cde"),
                      Error(kv::v1::REASON_CHANGES_GONE)};
  };
  Watch watch = Keyspace(core_, "orders").Watch({}, {.resume_token = "t0"});
  std::string seen;
  for (const auto& event : watch) {
    seen += event->key + watch.resume_token() + " ";
    if (event->key == "c") {
      break;
    }
  }
  EXPECT_EQ(seen, "at0 bt1 ct2 ");
  EXPECT_EQ(watch.Next().events.size(), 2u);
  EXPECT_EQ(watch.resume_token(), "t3");
  int errors = 0;
  for (const auto& event : watch) {
    errors += event.ok() ? 100 : 1;
  }
  EXPECT_EQ(errors, 1);
  EXPECT_EQ(watch.result().exact_reason(), ExactReason::kChangesGone);
}

TEST_F(WatchCallTest, AnUpdateThatComesTooLateIsKeptAndAHandlerCannotWait) {
  Watch watch = Keyspace(core_, "orders").Watch({});
  EXPECT_FALSE(watch.NextFor(seconds(0)).has_value());
  time_.RunFor(milliseconds(10));
  line().Say(Told("t1", "a"));
  EXPECT_EQ(watch.resume_token(), "");
  loop_.Post([&] { EXPECT_EQ(watch.Next().reason, Reason::kRefused); });
  time_.RunDue();
  EXPECT_EQ(watch.Next().resume_token, "t1");
  watch = Watch();
  EXPECT_TRUE(line().closed);
  EXPECT_EQ(watch.Next().reason, Reason::kCancelled);
}

TEST_F(WatchCallTest, ACallbackMayDestroyItsSubscription) {
  std::optional<Subscription> subscription;
  subscription = Keyspace(core_, "orders").WatchAsync({}, {}, [&](WatchUpdate update) {
    updates_.push_back(std::move(update));
    if (updates_.size() == 2) {
      subscription.reset();
    }
  });
  time_.RunFor(milliseconds(10));
  for (const char* const key : {"a", "b", "c"}) {
    line().Say(Told("t", key));
  }
  EXPECT_EQ(updates_.size(), 2u);
  EXPECT_TRUE(line().closed);
}

TEST_F(WatchCallTest, TheKnobIsSentIfItIsValidAndStaysUnlessItIsNamed) {
  std::vector<int64_t> sent;
  const auto note = [&](const kv::v1::KeyspacePolicy& policy) {
    sent.push_back(policy.has_changes_ms() ? static_cast<int64_t>(policy.changes_ms()) : -1);
  };
  transport_.create = [&](const std::string&, const kv::v1::CreateKeyspaceRequest& request) {
    note(request.policy());
    return Behaviour<kv::v1::CreateKeyspaceResponse>();
  };
  transport_.alter = [&](const std::string&, const kv::v1::AlterKeyspaceRequest& request) {
    note(request.policy());
    return Behaviour<kv::v1::AlterKeyspaceResponse>();
  };
  for (const milliseconds changes : {milliseconds(0), milliseconds(999), milliseconds(2000)}) {
    core_->CreateKeyspace("new", {.changes = changes}, {}, [](const CreateKeyspaceResult&) {});
    time_.RunFor(seconds(1));
  }
  const auto alter = [&](const PolicyKnobs& knobs) {
    core_->AlterKnobs("orders", knobs, {}, [](const AlterKeyspaceResult&) {});
    time_.RunFor(seconds(1));
  };
  alter({.changes = seconds(0)});
  state_.mutable_keyspaces(0)->mutable_policy()->set_changes_ms(5000);
  alter({.replicas = 5});
  alter({.changes = seconds(0)});
  EXPECT_THAT(sent, ElementsAre(0, 2000, 0, 5000, 0));
}

TEST(ExplainChangesTest, SaysHowFarBackAWatchGoesAndThePrice) {
  EXPECT_EQ(Explain({.changes = seconds(0)}).changes, "");
  EXPECT_THAT(Explain({.changes = hours(2)}).changes, HasSubstr("2 h old; every write is stored"));
  const ChangeExplanation on = ExplainChange({}, {.changes = seconds(90)});
  EXPECT_THAT(on.gained, ElementsAre("a watch can go on from a token that is up to 90 s old"));
  EXPECT_THAT(on.lost, ElementsAre("no write is stored twice for the sake of watches"));
}

}  // namespace
}  // namespace quorate::client
