// A coordinator among owners that are silent, slow, behind, or have clocks of their own.
#ifndef SERVER_QUORUM_COORDINATOR_FIXTURE_H_
#define SERVER_QUORUM_COORDINATOR_FIXTURE_H_

#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/quorum/coordinator.h"
#include "server/quorum/test_owner_client.h"

namespace quorate::testing {

// Three owners, nodes 1 to 3, that hold what they are given. Node 1 coordinates.
class CoordinatorTest : public ::testing::Test {
 protected:
  struct Owner {
    std::map<std::string, internal::v1::OwnerAnswer> values;  // what a read would answer
    bool silent = false;                                      // hears nothing
    bool deaf_ear = false;  // does what it is asked, and its answer is lost
    bool alive = true;      // as far as liveness knows
    WallMicros clock_ahead = 0;
    bool refuses = false;   // for the time being
    bool starting = false;  // the reason that it gives
    int merges = 0;
    Duration way = std::chrono::milliseconds(1);  // there, and back
    Duration wire{0};                             // what a merge takes longer to get there
    // How long a merge waits in its log. It knows what is there, as real owners do.
    Duration disk{0};
    std::map<std::string /*version*/, MonotonicTime> logged{};
    int entries = 0;
  };

  CoordinatorTest() {
    context_.seems_alive = [this](NodeId node) { return owners_[node].alive; };
    context_.ask = [this](NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                          Callback<internal::v1::OwnerAnswer> done) {
      Ask(node, std::move(request), until, std::move(done));
    };
    for (uint64_t node = 1; node <= 3; ++node) {
      partition_.owners.push_back({.replica = ReplicaId(10 + node), .node = NodeId(node)});
      OwnerOn(node) = {};
    }
  }

  void Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
           Callback<internal::v1::OwnerAnswer> done) {
    Owner& owner = owners_[node];
    // One way and back; a node asks itself at once.
    const Duration way = node == partition_.self ? Duration(0) : owner.way;
    auto shared =
        std::make_shared<std::optional<Callback<internal::v1::OwnerAnswer>>>(std::move(done));
    const auto answer = [shared](absl::StatusOr<internal::v1::OwnerAnswer> given) {
      if (auto first = std::exchange(*shared, std::nullopt)) {
        (*first)(std::move(given));
      }
    };
    if (node != partition_.self || owner.silent || owner.deaf_ear) {
      loop_.PostAt(until, [answer] { answer(absl::DeadlineExceededError("silence")); });
    }
    if (owner.silent || owner.deaf_ear) {
      if (!owner.silent) {
        Serve(owner, request);
      }
      return;
    }
    const Duration there = way + (request.has_merge() ? owner.wire : Duration(0));
    loop_.PostAt(time_.Now() + there, [this, &owner, request, answer, way] {
      loop_.PostAt(StoredAt(owner, request), [this, &owner, request, answer, way] {
        loop_.PostAt(time_.Now() + way,
                     [answer, given = Serve(owner, request)]() mutable { answer(given); });
      });
    });
  }

  // When the owner can answer.
  MonotonicTime StoredAt(Owner& owner, const internal::v1::OwnerRequest& request) {
    if (owner.disk == Duration::zero()) {
      return time_.Now();
    }
    if (request.has_merge()) {
      const auto [merge, is_new] =
          owner.logged.try_emplace(request.merge().version(), time_.Now() + owner.disk);
      owner.entries += is_new ? 1 : 0;
      return merge->second;
    }
    const auto asked_for = owner.logged.find(request.request_id().client_id());
    return asked_for == owner.logged.end() ? time_.Now() : asked_for->second;
  }

  internal::v1::OwnerAnswer Serve(Owner& owner, const internal::v1::OwnerRequest& request) {
    const std::string& key = request.has_read() ? request.read().key() : request.merge().key();
    if (owner.refuses) {
      internal::v1::OwnerAnswer refusal;
      refusal.set_code(static_cast<int>(absl::StatusCode::kUnavailable));
      refusal.set_starting(owner.starting);
      return refusal;
    }
    internal::v1::OwnerAnswer& stored = owner.values[key];
    if (request.wall_us() != 0 &&
        std::abs(time_.WallNow() + owner.clock_ahead - request.wall_us()) > 1'000'000) {
      internal::v1::OwnerAnswer refusal;
      refusal.set_code(static_cast<int>(absl::StatusCode::kFailedPrecondition));
      refusal.set_out(request.has_merge());
      return refusal;
    }
    if (request.has_read()) {
      internal::v1::OwnerAnswer found = stored;
      found.set_wall_us(time_.WallNow() + owner.clock_ahead);
      return found;
    }
    ++owner.merges;
    const internal::v1::MergeCommand& merge = request.merge();
    internal::v1::OwnerAnswer answer;
    const auto stamp = Version::FromBytes(merge.version())->stamp();
    if (request.fresh_stamp() && IsTooFarAhead(stamp, time_.WallNow() + owner.clock_ahead)) {
      answer.set_code(static_cast<int>(absl::StatusCode::kFailedPrecondition));
      answer.set_message("the coordinator's clock is ahead");
      answer.set_out(true);
      return answer;
    }
    if (merge.version() > stored.version()) {
      stored.set_version(merge.version());
      stored.set_value(merge.value());
      stored.set_deleted(merge.deleted());
      stored.set_expiry_us(merge.expiry_us());
    }
    answer.set_version(stored.version());
    return answer;
  }

  absl::StatusOr<QuorumWrite> Write(const std::string& value,
                                    Duration timeout = std::chrono::seconds(2)) {
    std::optional<absl::StatusOr<QuorumWrite>> answer;
    coordinator_.Write(partition_, {.key = "k", .value = value, .deleted = value.empty()},
                       time_.Now() + timeout,
                       [&](absl::StatusOr<QuorumWrite> written) { answer = std::move(written); });
    time_.RunUntil([&] { return answer.has_value(); });
    return *std::move(answer);
  }
  absl::StatusOr<QuorumRead> Read(Duration timeout = std::chrono::seconds(2)) {
    std::optional<absl::StatusOr<QuorumRead>> answer;
    coordinator_.Read(partition_, "k", time_.Now() + timeout,
                      [&](absl::StatusOr<QuorumRead> read) { answer = std::move(read); });
    time_.RunUntil([&] { return answer.has_value(); });
    return *std::move(answer);
  }
  Owner& OwnerOn(uint64_t node) { return owners_[NodeId(node)]; }
  std::string ValueOn(uint64_t node) { return OwnerOn(node).values["k"].value(); }

  ManualScheduler time_;
  ManualLoop loop_{&time_};
  std::map<NodeId, Owner> owners_;
  fakes::FakeQuorumContext context_{&time_, &loop_};
  QuorumPartition partition_{.self = NodeId(1),
                             .keyspace = "orders",
                             .partition = 5,
                             .group = 7,
                             .placement_epoch = 1,
                             .era = 1,
                             .owners = {},
                             .read_quorum = 2,
                             .write_quorum = 2,
                             .atomic = false};
  Coordinator coordinator_{&context_, /*boot=*/1};
};

}  // namespace quorate::testing

#endif  // SERVER_QUORUM_COORDINATOR_FIXTURE_H_
