// One node without its replicas and its peers: what the parts of Membership work on, for their
// tests.
#ifndef SERVER_CLUSTER_TEST_NODE_H_
#define SERVER_CLUSTER_TEST_NODE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "server/cluster/local_member.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/envelope_checksum.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_publisher.h"
#include "server/storage/log_store.h"
#include "server/storage/node_records.h"
#include "server/storage/test_folder.h"
#include "tests/fakes/fake_log_writer.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate::fakes {

// Keeps what is sent.
class SentEnvelopes final : public PeerNetwork {
 public:
  struct Sent {
    std::string address;
    internal::v1::Envelope envelope;
  };

  void Send(const std::string& address, std::string bytes) override {
    Sent& sent = sent_.emplace_back(Sent{.address = address, .envelope = {}});
    const auto opened = VerifyEnvelopeChecksum(bytes);
    EXPECT_TRUE(opened && sent.envelope.ParseFromString(std::string(*opened)));
  }
  void SetReceiver(Receiver /*receiver*/) override {}
  std::optional<std::vector<std::string>> AddressesOf(const std::string& address) override {
    return names.contains(address) ? names[address] : std::vector{address};
  }

  // Since the last call.
  std::vector<Sent> Take() { return std::exchange(sent_, {}); }

  std::map<std::string, std::optional<std::vector<std::string>>> names;

 private:
  std::vector<Sent> sent_;
};

inline std::string ClusterId() { return std::string(kIdBytes, 'C'); }
inline std::string AddressOf(uint64_t node) { return fmt::format("peer-{}", node); }
inline std::string DiskOf(uint64_t node) { return fmt::format("{:016}", node); }

// Node `self`, in its third life; 0: it belongs to no cluster. One thread.
struct TestNode {
  explicit TestNode(uint64_t self) : host(NodeId(self)) {
    runtime.clock = &time;
    runtime.workers = {&control};
    runtime.log_writer = &disk;
    runtime.network = &network;
    keeper = std::make_unique<StatePublisher>(runtime, &records);
    kv::v1::Node announced;
    announced.set_peer_address("me");
    announced.set_resp_address("me:6379");
    own = std::make_unique<LocalMember>(
        runtime,
        LocalMember::Parts{.records = &records, .messenger = &messenger, .publisher = keeper.get()},
        std::move(announced),
        NodeIdentity{.cluster_id = self == 0 ? "" : ClusterId(),
                     .node_id = NodeId(self),
                     .disk_id = DiskOf(self),
                     .boot = 3,
                     .nonce = 30});
  }

  // A state of that epoch with nodes 1, 2 and so on; the meta group has a replica on node 1.
  void Publish(uint64_t epoch, uint64_t nodes) {
    internal::v1::ClusterState state;
    state.set_cluster_id(ClusterId());
    state.set_epoch(epoch);
    for (uint64_t id = 1; id <= nodes; ++id) {
      internal::v1::NodeRecord& record = *state.add_nodes();
      record.mutable_node()->set_node_id(id);
      record.mutable_node()->set_peer_address(AddressOf(id));
      record.set_disk_id(DiskOf(id));
    }
    state.add_meta_replicas()->set_node_id(1);
    Publish(std::move(state));
  }
  void Publish(internal::v1::ClusterState state) {
    addresses.SetState(state);
    view.Set(std::make_shared<const ClusterView>(std::move(state), own->id()));
  }
  // As it arrives from that node of the same cluster, in its first life.
  static internal::v1::Envelope From(uint64_t node) {
    internal::v1::Envelope envelope;
    envelope.set_cluster_id(ClusterId());
    envelope.set_from_node(node);
    envelope.set_from_address(AddressOf(node));
    envelope.set_disk_id(DiskOf(node));
    envelope.set_boot(1);
    return envelope;
  }

  ManualScheduler time;
  ManualLoop control{&time};
  ManualLoop disk{&time};
  Runtime runtime;
  TestFolder folder;
  std::unique_ptr<LogStore> store = LogStore::Open({.path = folder.Sub("log")}).value();
  NodeRecords records{store.get()};
  SentEnvelopes network;
  AddressBook addresses{{}};
  FakeLogWriter log;
  PeerMessenger messenger{&network, &addresses, &log};
  FakeReplicaHost host;
  PublishedView view;
  MetaClient meta{{.clock = &time, .host = &host, .messenger = &messenger, .view = &view}, {}};
  std::unique_ptr<StatePublisher> keeper;
  std::unique_ptr<LocalMember> own;
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_TEST_NODE_H_
