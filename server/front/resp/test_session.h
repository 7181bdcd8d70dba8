#ifndef SERVER_FRONT_RESP_TEST_SESSION_H_
#define SERVER_FRONT_RESP_TEST_SESSION_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "server/front/fake_key_value.h"
#include "server/front/resp/session.h"
#include "server/redis/test_records.h"

namespace quorate::resp {

// Lets a test wake the blocked clients.
struct FakeWakeups final : redis::WakeupService {
  internal::v1::RedisWaiter Add(std::function<void()> wake) override {
    internal::v1::RedisWaiter waiter;
    waiter.set_id(++last_id);
    waiting[last_id] = std::move(wake);
    return waiter;
  }
  void Remove(uint64_t id) override { waiting.erase(id); }

  uint64_t last_id = 0;
  std::map<uint64_t, std::function<void()>> waiting;
};

// A session on virtual time, whose service runs real commands on records in a map. The keyspaces
// are redis, raft (with session reads), quorum, siblings, and cluster with four partitions. Tests
// may change every field.
struct TestSession {
  TestSession() {
    internal::v1::ClusterState state;
    const auto add = [&state](const char* name) {
      kv::v1::Keyspace* const keyspace = state.add_keyspaces();
      keyspace->set_name(name);
      keyspace->set_keyspace_id(state.keyspaces_size());
      return keyspace->mutable_policy();
    };
    add("redis")->set_routing(kv::v1::ROUTING_REDIS);
    add("raft")->set_read(kv::v1::READ_MODE_SESSION);
    add("quorum")->set_replication(kv::v1::REPLICATION_QUORUM);
    add("siblings")->set_conflict(kv::v1::CONFLICT_SIBLINGS);
    kv::v1::KeyspacePolicy* const cluster = add("cluster");
    cluster->set_routing(kv::v1::ROUTING_REDIS_CLUSTER);
    cluster->set_partitions(4);
    state.set_epoch(1);
    view = std::make_shared<ClusterView>(std::move(state), NodeId(1));
    service.execute = [this](const auto&, const auto& request, auto reply) {
      requests.push_back(request);
      const absl::Status error = fault(request);
      error.ok() ? reply(Execute(request)) : reply(error);
    };
  }

  ~TestSession() {
    session = nullptr;
    time.RunDue();  // its tasks hold tickets of the entry
  }

  internal::v1::ExecuteResponse Execute(const internal::v1::ExecuteRequest& request) {
    records.resp3 = request.resp3();
    records.environment.access = request.access();
    records.environment.refusal = request.refusal();
    internal::v1::ExecuteResponse response;
    response.set_answered(std::min(request.commands_size(), answered_max));
    for (int i = 0; i < static_cast<int>(response.answered()); ++i) {
      *response.mutable_replies() += records.RunMessage(request.commands(i));
    }
    for (const auto& key : std::exchange(records.watched, {})) {
      *response.add_watched() = key;
    }
    return response;
  }

  // Returns all replies that come without further input.
  std::string Ask(std::string_view bytes) {
    session->Receive(bytes);
    std::string replies;
    while (!session->output().empty() || time.RunOne()) {
      replies += session->output();
      session->Sent(session->output().size());
    }
    return replies;
  }
  std::unique_ptr<Session> Connect() {
    return std::make_unique<Session>(&port, &loop, Credentials{.address = "resp:client:1"}, [] {});
  }

  static constexpr size_t kBufferBytes = size_t{4} << 20;
  redis::TestRecords records;
  std::vector<internal::v1::ExecuteRequest> requests;
  std::function<absl::Status(const internal::v1::ExecuteRequest&)> fault = [](const auto&) {
    return absl::OkStatus();
  };
  int answered_max = 1024;
  WallMicros agreed_ahead_us = 0;  // how far the node's clock is behind those of the others
  std::shared_ptr<const ClusterView> view;
  FakeKeyValue service;
  FakeWakeups wakeups;
  ManualScheduler time;
  RequestEntry entry{{.limits = {.reads = {.requests_max = 100, .bytes_max = kBufferBytes}}},
                     &time};
  ManualLoop loop{&time};
  Port port{{.service = &service,
             .entry = &entry,
             .view = [this] { return view; },
             .node = {.wakeups = &wakeups,
                      .wall_now = [this] { return time.WallNow() + agreed_ahead_us; }},
             .buffer_bytes_max = kBufferBytes}};
  std::unique_ptr<Session> session = Connect();
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_TEST_SESSION_H_
