#include "server/entry/admission_window.h"

#include <chrono>
#include <deque>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

class AdmissionWindowTest : public ::testing::Test {
 protected:
  using Kind = AdmissionWindow::Kind;
  static constexpr size_t kCost = 16 << 10;
  static constexpr Duration kStep = std::chrono::milliseconds(50);
  static constexpr Duration kSlightDelay = std::chrono::milliseconds(15);

  // Its requests end when a test says so.
  struct Sender {
    AdmissionWindow::Request request;
    std::deque<AdmissionWindow::Slot> inflight{};
    std::deque<absl::Status> refusals{};
  };

  void Send(Sender* sender, int count) {
    const auto take = [sender](absl::StatusOr<AdmissionWindow::Slot> slot) {
      slot.ok() ? sender->inflight.push_back(*slot) : sender->refusals.push_back(slot.status());
    };
    for (int i = 0; i < count; ++i) {
      auto slot = window_.TryEnter(sender->request);
      slot ? take(*slot) : window_.Wait(sender->request, take);
    }
    time_.RunDue();
  }
  void Finish(Sender* sender) {
    for (const auto& slot : std::exchange(sender->inflight, {})) {
      window_.Leave(slot, /*served=*/true);
    }
  }
  // In each step the flood's requests end, 100 more come, and the workers are this late.
  void Flood(int steps, Duration delay) {
    for (int i = 0; i < steps; ++i) {
      Finish(&flood_);
      Send(&flood_, 100);
      time_.RunFor(kStep);
      runtime_.pressure->Record(Pressure::Queue::kWorker, time_.Now() - delay, time_.Now());
    }
  }
  // Floods likewise, beside an import. Returns how many of the import's requests are in flight.
  size_t ImportBesideFlood(int steps, Duration delay) {
    for (int i = 0; i < steps; ++i) {
      Finish(&import_);
      Send(&import_, 32);
      Flood(1, delay);
    }
    return import_.inflight.size();
  }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  Runtime runtime_{.clock = &time_, .workers = {&loop_}, .boot_id = ""};
  AdmissionWindow window_{runtime_};
  Sender flood_{.request = {.keyspace = "flood", .cost = kCost}};
  Sender import_{.request = {.keyspace = "import", .kind = Kind::kBulk, .cost = 128 << 10}};
};

TEST_F(AdmissionWindowTest, WithoutDelaysInTheNodeNothingIsRefused) {
  Send(&flood_, 5000);
  time_.RunFor(6 * kStep);
  EXPECT_EQ(flood_.inflight.size(), 5000);
}

TEST_F(AdmissionWindowTest, TheShareFollowsTheDelay) {
  Flood(40, kStep);
  EXPECT_LT(flood_.inflight.size(), 10);
  const auto detail = DetailOf(flood_.refusals.back()).value_or(kv::v1::ErrorDetail());
  EXPECT_EQ(detail.reason(), kv::v1::REASON_QUEUE_FULL);
  EXPECT_EQ(detail.outcome(), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_GT(detail.retry_delay_ms(), 500);
  Flood(60, Duration(0));
  EXPECT_EQ(flood_.inflight.size(), 100);
}

TEST_F(AdmissionWindowTest, ALastingFloodWaitsLongerAndYieldsToOthers) {
  flood_.request.deadline = time_.Now() + std::chrono::seconds(12);
  Flood(80, kStep);
  const auto detail = DetailOf(flood_.refusals.back()).value_or(kv::v1::ErrorDetail());
  EXPECT_NEAR(detail.retry_delay_ms(), 4800, 100) << "with a client's jitter, it fits the 8 s left";
  EXPECT_EQ(flood_.inflight.size(), 3);
  Sender light{.request = {.keyspace = "light", .cost = 2048}};
  Send(&light, 1);
  Flood(2, kStep);
  EXPECT_EQ(flood_.inflight.size(), 1);
}

TEST_F(AdmissionWindowTest, ALightKeyspaceAndLocksPassAFlood) {
  Flood(40, kStep);
  for (Sender each :
       {Sender{.request = {.keyspace = "light", .cost = 2048}},
        Sender{.request = {.keyspace = "flood", .kind = Kind::kLock, .cost = 2048}}}) {
    Send(&each, 100);
    ASSERT_EQ(each.inflight.size(), 100);
  }
}

TEST_F(AdmissionWindowTest, AFewRequestsPassAHotKeyOfTheirKeyspace) {
  flood_.request.routing_hash = 0;
  Flood(40, kStep);
  EXPECT_LT(flood_.inflight.size(), 10);
  Sender other{.request = {.keyspace = "flood", .cost = kCost, .routing_hash = UINT64_MAX}};
  Send(&other, 5);
  EXPECT_EQ(other.inflight.size(), 5);
  Send(&other, 1000);
  EXPECT_LT(other.inflight.size(), 200);
}

TEST_F(AdmissionWindowTest, BulkWorkYieldsBeforeSmallRequestsDo) {
  Sender bulk{.request = {.keyspace = "import", .kind = Kind::kBulk, .cost = 1 << 20}};
  size_t done = 0;
  for (int step = 0; step < 80; ++step) {
    done += step >= 40 ? bulk.inflight.size() : 0;
    Finish(&bulk);
    Send(&bulk, 4);
    Flood(1, kSlightDelay);
  }
  EXPECT_TRUE(flood_.refusals.empty());
  EXPECT_GE(done, 4);
  EXPECT_LE(done, 20);
}

TEST_F(AdmissionWindowTest, BulkWorkYieldsQuicklyWhenSmallRequestsReturn) {
  Flood(6, kSlightDelay);
  Finish(&flood_);
  time_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(ImportBesideFlood(12, kSlightDelay), 1);
}

TEST_F(AdmissionWindowTest, BulkWorkThatLongDisturbedNobodyYieldsAtOnce) {
  time_.RunFor(std::chrono::minutes(1));
  EXPECT_LE(ImportBesideFlood(5, kSlightDelay), 4);
}

TEST_F(AdmissionWindowTest, BulkWorkRecoversQuicklyFromOneBriefDelay) {
  time_.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(ImportBesideFlood(4, Duration(0)), 32);
  ImportBesideFlood(1, std::chrono::milliseconds(18));
  EXPECT_LE(ImportBesideFlood(3, Duration(0)), 4);
  EXPECT_GE(ImportBesideFlood(16, Duration(0)), 32);
  EXPECT_TRUE(import_.refusals.empty());
}

TEST_F(AdmissionWindowTest, BulkWorkThatRestsAfterADelayDoesNotRegainItsShareAtOnce) {
  time_.RunFor(std::chrono::minutes(1));
  ImportBesideFlood(4, Duration(0));
  ImportBesideFlood(1, std::chrono::milliseconds(18));
  Flood(8, Duration(0));
  EXPECT_LE(ImportBesideFlood(1, Duration(0)), 4);
}

TEST_F(AdmissionWindowTest, ALaterPageOfAScanIsNeverRefused) {
  Flood(40, kStep);
  Sender scan{.request = {.keyspace = "flood", .cost = kCost, .continues = true}};
  Send(&scan, 1);
  Flood(8, kStep);
  EXPECT_EQ(scan.inflight.size(), 1);
}

TEST_F(AdmissionWindowTest, AStopAnswersAllThatWait) {
  Send(&flood_, 1000);
  window_.Stop();
  Send(&flood_, 1);
  EXPECT_EQ(flood_.inflight.size() + flood_.refusals.size(), 1001);
  EXPECT_EQ(ReasonOf(flood_.refusals.back()), kv::v1::REASON_SHUTTING_DOWN);
}

}  // namespace

}  // namespace quorate
