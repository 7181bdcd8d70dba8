#include "server/entry/incoming_request.h"

#include <gtest/gtest.h>

#include <vector>

#include "common/testing/manual_loops.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

using kv::v1::GetRequest;
using kv::v1::PutRequest;

template <class Request>
struct RecordedRequest final : IncomingRequest<Request> {
  using IncomingRequest<Request>::IncomingRequest;
  void Respond(absl::StatusOr<ResponseOf<Request>>&& response) override {
    responses.push_back(response.status());
  }

  std::vector<absl::Status> responses;
};

class IncomingRequestTest : public testing::Test {
 protected:
  // The service drops the reply, unless it has a response.
  template <class Request>
  auto Enter(RequestArrival arrival = {}, std::optional<ResponseOf<Request>> response = {}) {
    auto request = std::make_shared<RecordedRequest<Request>>(&entry_, entry_.MethodFor<Request>());
    request->Enter(std::move(arrival), [&](const CallContext& context, const auto&, auto reply) {
      deadlines_.push_back(context.deadline);
      if (response) {
        reply(*response);
      }
    });
    EXPECT_EQ(request->responses.size(), 1U);
    return request;
  }

  ManualScheduler clock_;
  RequestEntry entry_{{.limits = {.writes = {.requests_max = 1, .bytes_max = 1000}}}, &clock_};
  std::vector<MonotonicTime> deadlines_;
};

TEST_F(IncomingRequestTest, ADroppedReplyLeavesOnlyAWriteUnknown) {
  EXPECT_EQ(OutcomeOf(Enter<PutRequest>()->responses.at(0)), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(OutcomeOf(Enter<GetRequest>()->responses.at(0)), kv::v1::OUTCOME_NOT_DONE);
}

TEST_F(IncomingRequestTest, RefusalsAreCountedButNotServed) {
  const auto unsent = Enter<PutRequest>({}, kv::v1::PutResponse());
  EXPECT_EQ(ReasonOf(Enter<PutRequest>()->responses.at(0)), kv::v1::REASON_QUEUE_FULL);
  const absl::Status refusal = absl::InvalidArgumentError("malformed");
  EXPECT_EQ(Enter<GetRequest>({.refusal = refusal})->responses.at(0), refusal);
  EXPECT_EQ(deadlines_, std::vector{clock_.Now() + kTimeoutDefault});
  EXPECT_EQ(entry_.registry().Sum("quorate_requests_total"), 3);
  EXPECT_EQ(entry_.registry().Sum("quorate_request_errors_total"), 2);
}

TEST_F(IncomingRequestTest, AResponseCountsUntilTheFrontReleasesIt) {
  kv::v1::GetResponse response;
  response.set_value(std::string(500, 'v'));
  auto unsent = Enter<GetRequest>({}, response);
  EXPECT_EQ(entry_.admission().UsageOf(RequestKind::kRead).bytes, response.ByteSizeLong());
  unsent->ticket()->Answered(700);  // as for the next page of a scan
  EXPECT_EQ(entry_.admission().UsageOf(RequestKind::kRead).bytes, 700U);
  unsent.reset();
  EXPECT_EQ(entry_.admission().UsageOf(RequestKind::kRead).bytes, 0U);
}

TEST(RequestEntryTest, FreedMemoryIsReturnedAtEachTickUnderPressure) {
  ManualScheduler clock;
  size_t used = 0;
  int calls = 0;
  RequestEntry entry({.limits = {.memory_bytes_max = 1000},
                      .memory_bytes = [&] { return used; },
                      .return_memory = [&] { ++calls; }},
                     &clock);
  for (const size_t now_used : {700U, 850U, 850U, 950U, 700U}) {
    used = now_used;
    clock.RunFor(std::chrono::milliseconds(100));
    EXPECT_EQ(entry.Tick(), used > 700);
  }
  EXPECT_EQ(calls, 3);
}

TEST(RequestEntryTest, MemoryPressureIsLastingUnlessUsageFallsWellBelowTheThreshold) {
  ManualScheduler clock;
  size_t used = 0;
  std::vector<bool> calls;
  RequestEntry entry({.limits = {.memory_bytes_max = 1000},
                      .memory_bytes = [&] { return used; },
                      .drop_caches = [&](bool is_lasting) { calls.push_back(is_lasting); }},
                     &clock);
  for (int round = 0; round < 2; ++round) {
    calls.clear();
    // The level is normal at the first two ticks, and for one tick before the last.
    for (const size_t now_used : {740U, 790U, 850U, 950U, 850U, 780U, 780U, 850U}) {
      used = now_used;
      clock.RunFor(std::chrono::seconds(3));
      entry.Tick();
    }
    EXPECT_EQ(calls, (std::vector{false, false, false, false, true}));
  }
}

}  // namespace
}  // namespace quorate
