// The port of peers with TLS, on loopback: who gets through, and what those are told who do not.
#include "server/runtime/tls/grpc_port.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <thread>

#include "common/tls/connection_probes.h"
#include "common/tls/grpc_dial.h"
#include "common/tls/test_authority.h"
#include "internal/v1/peer.grpc.pb.h"
#include "server/runtime/peer_transport_grpc.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

using testing::HasSubstr;

bool Eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (!condition() && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return condition();
}

// One node's transport.
struct Peer {
  Peer(TlsMode mode, const TlsPaths& paths)
      : tls(*NodeTls::Open(mode, paths, &clock, &metrics)),
        transport(*GrpcPeerTransport::Start({.listen = "127.0.0.1:0", .tls = tls.get()}, &clock)),
        address(fmt::format("127.0.0.1:{}", transport->port())) {
    transport->SetReceiver([this](const std::string&) { ++received; });
  }
  bool Reaches(const Peer& other) const {
    const int before = other.received;
    return Eventually([&] {
      transport->Send(other.address, "ping");
      return other.received > before;
    });
  }
  [[nodiscard]] bool WasDialled(const char* kind) const {
    return metrics.Expose().find(fmt::format("kind=\"{}\"", kind)) != std::string::npos;
  }

  const KernelClock clock;
  MetricsRegistry metrics;
  std::atomic<int> received{0};
  const std::unique_ptr<NodeTls> tls;
  const std::unique_ptr<GrpcPeerTransport> transport;
  const std::string address;
};

// One envelope, as anybody might send it.
grpc::StatusCode Deliver(const Peer& to, const TlsPaths& with) {
  const auto stub =
      internal::v1::Peer::NewStub(GrpcDial::Following(with).ChannelTo(to.address, {}));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(2));
  internal::v1::DeliverEnd end;
  const auto writer = stub->Deliver(&context, &end);
  internal::v1::Frame frame;
  frame.add_envelopes("ping");
  writer->Write(frame);
  writer->WritesDone();
  return writer->Finish().error_code();
}

std::string CauseOf(const Peer& to, const TlsPaths& with) {
  const KernelClock clock;
  const ConnectionProbes::Source read = [&] {
    return ReadClientMaterial(with, WallSecondsOf(clock));
  };
  ConnectionProbes probes(&clock, with.empty() ? nullptr : read);
  Eventually([&] { return !probes.Ask(to.address).cause.empty(); });
  return probes.Ask(to.address).cause;
}

class GrpcPortTest : public testing::Test {
 protected:
  const TestAuthority authority_;
  const TestAuthority other_;
  const TlsPaths node_ = authority_.Node("node");
};

TEST_F(GrpcPortTest, NodesOfNeighbouringModesReachEachOtherAsTheirModesSay) {
  for (const TlsMode mode : {TlsMode::kOff, TlsMode::kAllow, TlsMode::kPrefer}) {
    const Peer earlier(mode, node_);
    const Peer later(static_cast<TlsMode>(static_cast<int>(mode) + 1), node_);
    EXPECT_TRUE(earlier.Reaches(later));
    EXPECT_TRUE(later.Reaches(earlier));
    EXPECT_EQ(later.WasDialled("tls"), mode == TlsMode::kPrefer);
    EXPECT_EQ(earlier.WasDialled("tls"), mode != TlsMode::kOff);
  }
}

TEST_F(GrpcPortTest, OnlyANodeOfTheAuthorityGetsThroughWhereTlsIsRequired) {
  const Peer peer(TlsMode::kRequire, node_);
  TlsPaths foreign = other_.Node("node");
  foreign.ca = node_.ca;
  EXPECT_EQ(Deliver(peer, {}), grpc::UNAVAILABLE);
  EXPECT_EQ(Deliver(peer, authority_.Trusting()), grpc::UNAVAILABLE);
  EXPECT_EQ(Deliver(peer, foreign), grpc::UNAVAILABLE);
  EXPECT_EQ(Deliver(peer, authority_.Node("old", ValidFor(-std::chrono::minutes(1)))),
            grpc::UNAVAILABLE);
  EXPECT_EQ(Deliver(peer, authority_.User("admin")), grpc::PERMISSION_DENIED);
  EXPECT_EQ(peer.received, 0);
  EXPECT_EQ(Deliver(peer, node_), grpc::OK);
  EXPECT_EQ(peer.received, 1);
}

TEST_F(GrpcPortTest, NothingIsSentToWhoIsNotTrustedNorInPlaintextInstead) {
  const TlsPaths stranger = other_.Node("node");
  WriteTestFile(stranger.ca, other_.pem() + authority_.pem());
  const Peer foreign(TlsMode::kAllow, stranger);
  const Peer plain(TlsMode::kOff, {});
  const Peer sender(TlsMode::kPrefer, node_);
  for (const Peer* peer : {&foreign, &plain}) {
    EXPECT_EQ(Deliver(*peer, node_), grpc::UNAVAILABLE);
    sender.transport->Send(peer->address, "ping");
    EXPECT_TRUE(Eventually([&] { return sender.transport->LinkStateOf(peer->address).broken; }));
    EXPECT_EQ(peer->received, 0);
  }
}

TEST_F(GrpcPortTest, BothEndsTakeUpChangedFiles) {
  const TlsPaths paths = other_.Node("node");
  const Peer one(TlsMode::kRequire, node_);
  const Peer two(TlsMode::kRequire, paths);
  one.transport->Send(two.address, "ping");
  ASSERT_TRUE(Eventually([&] { return one.transport->LinkStateOf(two.address).broken; }));
  WriteTestFile(node_.ca, authority_.pem() + other_.pem());
  WriteTestFile(paths.ca, other_.pem() + authority_.pem());
  one.tls->Refresh();
  two.tls->Refresh();
  EXPECT_TRUE(one.Reaches(two));
}

TEST_F(GrpcPortTest, AProbeTellsWhy) {
  const Peer secure(TlsMode::kRequire, node_);
  EXPECT_EQ(CauseOf(secure, {}), "it takes TLS only, and was dialled in plaintext");
  EXPECT_EQ(CauseOf(Peer(TlsMode::kOff, {}), node_),
            "it does not accept TLS, and was dialled with TLS");
  TlsPaths eve = other_.User("eve");
  EXPECT_THAT(CauseOf(secure, eve), HasSubstr("its certificate \"node\" is untrusted"));
  eve.ca = node_.ca;
  EXPECT_THAT(CauseOf(secure, eve),
              HasSubstr("it rejects our certificate: certificate \"eve\" is untrusted"));
}

// Handlers run in reverse order, so this one comes behind any that OpenSSL registers later.
[[noreturn]] void ExitAndUseOpenSsl() {
  std::atexit([] { std::_Exit(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, nullptr) ? 0 : 1); });
  OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, nullptr);
  std::exit(2);
}

TEST(GrpcDialDeathTest, OpenSslStillWorksWhileTheProgramExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(ExitAndUseOpenSsl(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace quorate
