// Each workload's checker inside a simulated run: what it is there to notice is done on purpose.
//
// Method: no faults, and between clients and nodes a front that breaks one promise now and then.
// Oracle: the run fails, by the name of that workload; without the front it passes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/draw_plan.h"
#include "tests/sim/cluster/run.h"

namespace quorate::sim {
namespace {

using kv::v1::BatchOperation;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

// Hands everything on as it is. One thread.
class Front : public KeyValueService {
 public:
  [[nodiscard]] SimCluster::Front AsFront() {
    return [this](KeyValueService* behind) {
      behind_ = behind;
      return this;
    };
  }

  void Dispatch(const CallContext& context, const KeyValueRpc& rpc) override {
    if (const auto* get = std::get_if<Rpc<kv::v1::GetRequest>>(&rpc)) {
      Get(context, get->request, std::move(get->done));
    } else if (const auto* put = std::get_if<Rpc<kv::v1::PutRequest>>(&rpc)) {
      Put(context, put->request, std::move(put->done));
    } else if (const auto* batch = std::get_if<Rpc<kv::v1::BatchRequest>>(&rpc)) {
      Batch(context, batch->request, std::move(batch->done));
    } else {
      behind_->Dispatch(context, rpc);
    }
  }
  virtual void Get(const CallContext& context, const kv::v1::GetRequest& request,
                   Reply<kv::v1::GetResponse> reply) {
    behind_->Call(context, request, std::move(reply));
  }
  virtual void Put(const CallContext& context, const kv::v1::PutRequest& request,
                   Reply<kv::v1::PutResponse> reply) {
    behind_->Call(context, request, std::move(reply));
  }
  virtual void Batch(const CallContext& context, const kv::v1::BatchRequest& request,
                     Reply<kv::v1::BatchResponse> reply) {
    behind_->Call(context, request, std::move(reply));
  }

 protected:
  // Of the node that the present request goes to.
  KeyValueService* behind_ = nullptr;
};

// Of each tenth transaction that writes twice the last write is not done.
class HalfApplied final : public Front {
  void Batch(const CallContext& context, const kv::v1::BatchRequest& request,
             Reply<kv::v1::BatchResponse> reply) override {
    kv::v1::BatchRequest changed = request;
    int writes = 0;
    for (const BatchOperation& each : request.operations()) {
      writes += each.has_get() ? 0 : 1;
    }
    BatchOperation& last = *changed.mutable_operations()->rbegin();
    // Such a key is there, so that a read in place of the write is answered as one that was done.
    const bool is_there = last.has_increment() || last.put().condition().has_if_version();
    if (request.atomic() && writes > 1 && is_there && ++seen_ % 10 == 0) {
      const std::string key = last.has_increment() ? last.increment().key() : last.put().key();
      last.mutable_get()->set_key(key);
    }
    behind_->Call(context, changed, std::move(reply));
  }
  uint64_t seen_ = 0;
};

// Each tenth write is acknowledged and went to another key.
class LostWrites final : public Front {
  void Put(const CallContext& context, const kv::v1::PutRequest& request,
           Reply<kv::v1::PutResponse> reply) override {
    kv::v1::PutRequest changed = request;
    if (++seen_ % 10 == 0) {
      changed.set_key("elsewhere");
    }
    behind_->Call(context, changed, std::move(reply));
  }
  uint64_t seen_ = 0;
};

// Whoever asks again for a key that was there gets what was answered first; or one in so many does.
class OldAnswers final : public Front {
 public:
  explicit OldAnswers(uint64_t one_in = 1) : one_in_(one_in) {}

 private:
  void Get(const CallContext& context, const kv::v1::GetRequest& request,
           Reply<kv::v1::GetResponse> reply) override {
    const std::string key = request.header().keyspace() + "/" + request.key();
    const auto known = answers_.find(key);
    if (known != answers_.end() && ++seen_ % one_in_ == 0) {
      return reply(known->second);
    }
    behind_->Call(context, request,
                  [this, key,
                   reply = std::move(reply)](absl::StatusOr<kv::v1::GetResponse> response) mutable {
                    if (response.ok()) {
                      answers_.emplace(key, *response);
                    }
                    reply(std::move(response));
                  });
  }

  const uint64_t one_in_;
  uint64_t seen_ = 0;
  std::map<std::string, kv::v1::GetResponse> answers_;
};

RunPlan Quiet(const std::string& workload) {
  RunPlan plan = *DrawPlan({.seed = 1,
                            .settings = {{"nodes", 3}, {"seconds", 5}, {"buffered", 0}},
                            .workloads = {workload}});
  plan.faults.clear();
  return plan;
}

void ExpectNoticed(const RunPlan& plan, Front* front, const std::string& what) {
  EXPECT_THAT(sim::Run(plan, {.floors = false}).failures, IsEmpty());
  EXPECT_THAT(sim::Run(plan, {.floors = false, .front = front->AsFront()}).failures,
              Contains(HasSubstr(what)));
}

TEST(BrokenStoreTest, HalfOfATransactionIsNoticedInLists) {
  HalfApplied front;
  ExpectNoticed(Quiet("append"), &front, "append: not strictly serializable");
}

TEST(BrokenStoreTest, HalfOfATransferIsNoticedInAccounts) {
  HalfApplied front;
  ExpectNoticed(Quiet("bank"), &front, "bank: money was made or lost");
}

TEST(BrokenStoreTest, HalfOfATransactionIsNoticedInPairs) {
  HalfApplied front;
  ExpectNoticed(Quiet("pair"), &front, "pair: not atomic: torn");
}

TEST(BrokenStoreTest, LostWriteIsNoticedInSets) {
  LostWrites front;
  ExpectNoticed(Quiet("set"), &front, "set: not all elements were seen: element set/");
}

TEST(BrokenStoreTest, OldAnswerIsNoticedInRegisters) {
  OldAnswers front;
  ExpectNoticed(Quiet("register"), &front, "register: not linearizable");
}

// Method: all read one key that is written once, so that its value is the same in each older state;
// others of its partition go on being written. Oracle: the positions of the answers tell, and
// nothing else does.
TEST(BrokenStoreTest, AnAnswerFromThePastIsNoticedByItsPositionAlone) {
  RunPlan plan = Quiet("register");
  plan.knobs.partitions = 1;
  std::erase_if(plan.operations, [](const Operation& operation) {
    return operation.words.front() != "read" && operation.words.front() != "write";
  });
  for (Operation& operation : plan.operations) {
    if (operation.words.front() == "read") {
      operation.words[1] = "settled";
    }
  }
  plan.operations.front().words = {"write", "settled", "v0"};
  EXPECT_THAT(sim::Run(plan, {.floors = false}).failures, IsEmpty());
  OldAnswers front(/*one_in=*/3);
  EXPECT_THAT(sim::Run(plan, {.floors = false, .front = front.AsFront()}).failures,
              ElementsAre(StartsWith("positions: an answer went back in its log")));
}

TEST(BrokenStoreTest, WhatWasDroppedIsNoticedInItsSuccessor) {
  const auto plan = ParsePlan(
      "set seconds 6\n"
      "at 0.1s op churn 1 3000ms turn 1\n"
      "at 1.0s op churn 2 1000ms write 1 v1\n"
      "at 2.0s op churn 3 1000ms read 1\n"
      "at 3.0s op churn 1 3000ms turn 1\n"
      "at 4.0s op churn 1 3000ms turn 1\n"
      "at 5.0s op churn 3 1000ms read 1\n");
  ASSERT_TRUE(plan.ok()) << plan.status();
  OldAnswers front;
  ExpectNoticed(*plan, &front, "churn: churn1 shows v1, which was written before it was dropped");
}

}  // namespace
}  // namespace quorate::sim
