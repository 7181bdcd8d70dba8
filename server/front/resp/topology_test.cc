#include "server/front/resp/topology.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/test_access.h"
#include "server/front/resp/sentinel_commands.h"
#include "server/front/resp/session_commands.h"
#include "server/front/resp/slot_routing.h"
#include "server/front/resp/test_session.h"

namespace quorate::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// This is node 1 of four, whose ports serve "redis". That keyspace has the groups 1 to 4, and the
// standalone "jobs" has group 5. All replicas are on the nodes 2, 3 and 1, in this order.
class TopologyTest : public ::testing::Test {
 protected:
  TopologyTest() {
    for (int id = 1; id <= 4; ++id) {
      state_.add_nodes()->mutable_node()->set_node_id(id);
      NodeAt(id).set_resp_address(fmt::format("n{0}:{0}", id));
      NodeAt(id).set_resp_keyspace("redis");
    }
    AddKeyspace("redis", kv::v1::ROUTING_REDIS_CLUSTER, {1, 2, 3, 4});
    AddKeyspace("jobs", kv::v1::ROUTING_REDIS, {5});
    kv::v1::Access access;
    access.add_users()->set_name("anna");
    kv::v1::Grant& grant = *access.mutable_users(0)->add_grants();
    grant.set_right(kv::v1::RIGHT_READ);
    grant.set_keyspaces("*");
    state_.set_access(access.SerializeAsString());
  }

  void AddKeyspace(const char* name, kv::v1::Routing routing, std::initializer_list<int> groups) {
    kv::v1::Keyspace& keyspace = *state_.add_keyspaces();
    keyspace.set_name(name);
    keyspace.set_keyspace_id(state_.keyspaces_size());
    for (const int group : groups) {
      kv::v1::PartitionPlacement& partition = *keyspace.add_partitions();
      partition.set_group_id(group);
      for (const int node : {2, 3, 1}) {
        partition.add_replicas()->set_node_id(node);
      }
    }
    keyspace.mutable_policy()->set_routing(routing);
    keyspace.mutable_policy()->set_partitions(keyspace.partitions_size());
  }
  kv::v1::Node& NodeAt(int id) { return *state_.mutable_nodes(id - 1)->mutable_node(); }

  // Returns a digit for each partition: its node, or 0.
  std::string Masters(decltype(&MasterOf) choose = MasterOf) {
    const ClusterView view(state_, NodeId(1));
    const kv::v1::Keyspace& keyspace = *view.keyspace(client_.keyspace);
    std::string digits;
    for (uint32_t partition = 0; partition < keyspace.policy().partitions(); ++partition) {
      const kv::v1::Node* const node = choose(port_, view, keyspace, partition);
      digits += std::to_string(node == nullptr ? 0 : node->node_id());
    }
    return digits;
  }
  // Returns the reply with spaces for its line ends.
  std::string Ask(const redis::ArgumentList& words) {
    std::string reply = RunSessionCommand(*redis::FindCommand(words[0]), words, &port_, &client_);
    std::erase(reply, '\r');
    std::ranges::replace(reply, '\n', ' ');
    return reply;
  }
  std::string AddressOfJobs() { return Ask({"sentinel", "get-master-addr-by-name", "jobs"}); }
  static std::string Id(int node) { return fmt::format("{:08}{:032}", node, 0); }

  internal::v1::ClusterState state_;
  std::map<uint64_t, uint64_t> leaders_ = {{1, 1}, {2, 3}, {3, 3}, {4, 1}, {5, 3}};
  std::set<uint64_t> dead_;
  TestSession parts_;
  Port port_{
      {.service = &parts_.service,
       .entry = &parts_.entry,
       .view = [this] { return std::make_shared<ClusterView>(state_, NodeId(1)); },
       .node = {.leader_of = [this](GroupId group) { return NodeId(leaders_[group.value()]); },
                .is_alive = [this](NodeId node) { return !dead_.contains(node.value()); }}}};
  ClientState client_{.caller = fakes::WithCertificate("anna"), .keyspace = "redis"};
};

TEST_F(TopologyTest, TheMasterIsTheLeaderOrElseAReplicaOrElseAnyLiveNode) {
  EXPECT_EQ(Masters(), "1331");
  dead_ = {3};
  EXPECT_EQ(Masters(), "1221");
  NodeAt(2).set_removed(true);
  EXPECT_EQ(Masters(), "1111");
  NodeAt(1).clear_resp_address();
  EXPECT_EQ(Masters(), "4444");
  dead_ = {3, 4};
  EXPECT_EQ(Masters(), "0000");
  EXPECT_EQ(Ask({"cluster", "slots"}), "*0 ");
  EXPECT_THAT(Ask({"cluster", "info"}), HasSubstr("state:fail cluster_slots_assigned:0 "));
}

TEST_F(TopologyTest, OnlyAKnownLeaderIsTheTargetOfARedirect) {
  leaders_.erase(2);
  EXPECT_EQ(Masters(), "1231");
  EXPECT_EQ(Masters(RedirectOf), "0030");
  NodeAt(3).clear_resp_address();
  EXPECT_EQ(Masters(RedirectOf), "0000");
}

TEST_F(TopologyTest, AClientThatAddsUpTheMastersCanCountEachSlotOnce) {
  const auto slots_of = [this](const std::vector<std::string>& words) {
    auto command = redis::TestRecords::Message(words);
    const SlotRoute route =
        RouteBySlot(port_, client_, *redis::FindCommand(words[0]), {}, &command);
    std::string slots;
    for (const auto& part : route.parts) {
      slots += fmt::format("{}-{} ", part.slot(), part.slots_end());
    }
    return slots;
  };
  EXPECT_EQ(slots_of({"dbsize"}), "0-16384 ");
  EXPECT_EQ(Ask({"client", "all-slots", "off"}), "+OK ");
  EXPECT_EQ(slots_of({"dbsize"}), "0-4096 12288-16384 ");
  EXPECT_EQ(slots_of({"keys", "*"}), "0-4096 12288-16384 ");
  EXPECT_EQ(slots_of({"scan", "0"}), "0-16384 ");
  Ask({"client", "all-slots", "on"});
  EXPECT_EQ(slots_of({"keys", "*"}), "0-16384 ");
}

TEST_F(TopologyTest, NoClientIsSentIntoAnotherKeyspace) {
  EXPECT_THAT(AddressOfJobs(), StartsWith("-ERR no live node announces a port for jobs"));
  client_.keyspace = "jobs";
  EXPECT_EQ(AddressOfJobs(), "*2 $2 n3 $1 3 ");
  NodeAt(4).set_resp_keyspace("jobs");
  EXPECT_EQ(Masters(), "4") << "as node 4 tells its clients";
  client_.keyspace = "redis";
  EXPECT_EQ(AddressOfJobs(), "*2 $2 n4 $1 4 ");
  NodeAt(3).set_resp_keyspace("jobs");
  EXPECT_EQ(Masters(), "1221");
  NodeAt(1).clear_resp_address();
  dead_ = {2};
  EXPECT_EQ(Masters(), "0000");
}

TEST_F(TopologyTest, SlotsNodesAndShardsShowTheSameRanges) {
  dead_ = {2};
  NodeAt(3).set_resp_address("[::1]:3");
  EXPECT_EQ(Ask({"cluster", "slots"}), fmt::format("*3 *3 :0 :4095 *4 $2 n1 :1 $40 {0} *0 "
                                                   "*3 :4096 :12287 *4 $3 ::1 :3 $40 {1} *0 "
                                                   "*3 :12288 :16383 *4 $2 n1 :1 $40 {0} *0 ",
                                                   Id(1), Id(3)));
  EXPECT_THAT(Ask({"cluster", "nodes"}),
              HasSubstr(fmt::format("{} n1:1@0 myself,master - 0 0 1 connected 0-4095 12288-16383 "
                                    "{} ::1:3@0 master - 0 0 3 connected 4096-12287 "
                                    "{} n4:4@0 master - 0 0 4 connected ",
                                    Id(1), Id(3), Id(4))));
  EXPECT_THAT(
      Ask({"cluster", "shards"}),
      StartsWith("*3 *4 $5 slots *4 :0 :4095 :12288 :16383 $5 nodes *1 *16 $2 id $40 " + Id(1)));
  EXPECT_THAT(Ask({"cluster", "info"}), HasSubstr("known_nodes:3 cluster_size:2 "));
  EXPECT_EQ(Ask({"cluster", "myid"}), "$40 " + Id(1) + " ");
  EXPECT_EQ(Ask({"cluster", "keyslot", "a{foo}"}), ":12182 ");
}

TEST_F(TopologyTest, ANodeThatIsCutOffDoesNotOfferItself) {
  client_.keyspace = "jobs";
  leaders_ = {};
  dead_ = {3};
  EXPECT_EQ(AddressOfJobs(), "*2 $2 n2 $1 2 ");
  EXPECT_THAT(Ask({"sentinel", "masters"}), HasSubstr("num-other-sentinels $1 2 "));
  EXPECT_THAT(Ask({"sentinel", "sentinels", "jobs"}), StartsWith("*2 *10 $4 name $40 " + Id(2)));
  dead_ = {2, 3};
  EXPECT_EQ(AddressOfJobs(), "*-1 ");
  EXPECT_THAT(Ask({"sentinel", "master", "jobs"}), HasSubstr("s_down"));
  EXPECT_THAT(Ask({"sentinel", "ckquorum", "jobs"}), StartsWith("-NOQUORUM"));
  client_.keyspace = "redis";
  EXPECT_THAT(Ask({"cluster", "info"}), HasSubstr("cluster_state:fail "));
}

TEST_F(TopologyTest, EachSwitchOfAMasterIsToldOnce) {
  client_.keyspace = "jobs";
  std::string told;
  PeriodicTask task;
  WatchMasters(&port_, &client_, &parts_.loop, &task, [&told](const auto& text) { told += text; });
  leaders_ = {};
  dead_ = {2, 3};
  parts_.time.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(told, "");
  leaders_[5] = 2;
  dead_ = {3};
  parts_.time.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(told, "jobs n3 3 n2 2");
}

TEST_F(TopologyTest, AKeyspaceThatTheUserMayNotReadLooksMissing) {
  NodeAt(4).set_resp_keyspace("jobs");
  const auto ask_all = [this] {
    return AddressOfJobs() + Ask({"sentinel", "masters"}) + Ask({"sentinel", "slaves", "jobs"}) +
           Ask({"cluster", "nodes"}) + Ask({"info", "cluster"}) + Ask({"hello"});
  };
  const std::string open = ask_all();
  kv::v1::Access access;
  access.set_names_required(true);
  access.add_users()->set_name("anna");
  state_.set_access(access.SerializeAsString());
  const std::string refused = ask_all();
  kv::v1::Grant& grant = *access.mutable_users(0)->add_grants();
  grant.set_right(kv::v1::RIGHT_READ);
  grant.set_keyspaces("redis");
  state_.set_access(access.SerializeAsString());
  EXPECT_EQ(AddressOfJobs(), "*-1 ");
  grant.set_keyspaces("*");
  state_.set_access(access.SerializeAsString());
  EXPECT_EQ(ask_all(), open);
  state_.clear_keyspaces();
  EXPECT_EQ(ask_all(), refused);
}

TEST_F(TopologyTest, TheModeIsThatOfTheKeyspace) {
  EXPECT_THAT(Ask({"info"}),
              ::testing::AllOf(HasSubstr("mode:cluster"), HasSubstr("cluster_enabled:1")));
  EXPECT_EQ(Ask({"asking"}) + Ask({"select", "0"}) + Ask({"select", "1"}),
            "+OK +OK -ERR SELECT is not allowed in cluster mode ");
  EXPECT_THAT(Ask({"hello", "2", "auth", "jobs", "x"}), HasSubstr("standalone"));
  EXPECT_EQ(Ask({"cluster", "slots"}), "-ERR This instance has cluster support disabled ");
  EXPECT_THAT(Ask({"hello", "2", "auth", "default", "x"}), HasSubstr("cluster"));
}

TEST_F(TopologyTest, CommandTellsClientsHowToRoute) {
  EXPECT_THAT(Ask({"command", "info", "blpop"}), HasSubstr("+blocking :1 :-2 :1 "));
  EXPECT_THAT(Ask({"command", "info", "publish"}), HasSubstr("*1 +pubsub :0 "));
  EXPECT_EQ(Ask({"command", "getkeys", "blmpop", "0", "2", "a", "b", "left"}), "*2 $1 a $1 b ");
}

TEST_F(TopologyTest, ClientTellsBlockedClientsFromSubscribers) {
  std::string calls;
  ClientState other = client_;
  other.kill = [&calls] { calls += "kill "; };
  other.unblock = [&calls](bool with_error) { calls += with_error ? "error " : "timeout "; };
  for (other.id = 1; other.id <= 3; ++other.id) {
    other.blocked = other.id != 2;
    other.patterns = other.blocked ? 0 : 5;
    other.caller = fakes::WithCertificate(other.id == 3 ? "ben" : "anna");
    port_.Publish(other);
  }
  EXPECT_THAT(Ask({"client", "list", "type", "normal"}), HasSubstr("flags=b "));
  EXPECT_THAT(Ask({"client", "list", "type", "pubsub"}), HasSubstr("flags=P db=0 sub=0 psub=5 "));
  EXPECT_EQ(Ask({"client", "kill", "type", "x"}), "-ERR Unknown client type 'x' ");
  EXPECT_EQ(Ask({"client", "unblock", "2"}) + Ask({"client", "unblock", "3"}), ":0 :0 ");
  EXPECT_EQ(Ask({"client", "unblock", "1"}), ":1 ");
  EXPECT_EQ(Ask({"client", "unblock", "1", "ERROR"}), ":1 ");
  EXPECT_EQ(Ask({"client", "kill", "type", "pubsub"}), ":1 ");
  EXPECT_EQ(calls, "timeout error kill ");
}

}  // namespace
}  // namespace quorate::resp
