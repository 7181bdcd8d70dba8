#include "server/front/http/http_server.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <csignal>

#include "common/clock.h"
#include "common/tls/test_authority.h"
#include "server/front/http/http_ready_check.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

using testing::HasSubstr;

TEST(HttpServerTest, TellsHealthReadinessAndMetrics) {
  std::atomic<bool> ready{false};
  std::atomic<bool> healthy{true};
  const KernelClock clock;
  auto server = HttpServer::Listen("127.0.0.1:0", &clock);
  ASSERT_TRUE(server.ok()) << server.status();
  (*server)->Start({.readiness =
                        [&] {
                          NodeReadiness readiness;
                          if (!ready) {
                            readiness.causes = {{"no cluster yet", "run it", true},
                                                {"no disk", ""}};
                          }
                          return readiness;
                        },
                    .health =
                        [&] {
                          NodeReadiness health;
                          if (!healthy) {
                            health.causes = {{"the store failed", "restart"}};
                          }
                          return health;
                        },
                    .metrics = [] { return std::string("more 3\n"); }});
  const std::string address = fmt::format("127.0.0.1:{}", (*server)->port());
  httplib::Client client("http://" + address);
  client.set_read_timeout(60);
  EXPECT_EQ(client.Get("/healthz")->status, 200);
  EXPECT_EQ(client.Get("/healthz")->body, "ok\n");
  healthy = false;
  EXPECT_EQ(client.Get("/healthz")->status, 503);
  EXPECT_EQ(client.Get("/healthz")->body, "unhealthy: the store failed; restart\n");
  const auto not_ready = client.Get("/readyz");
  EXPECT_EQ(not_ready->status, 503);
  EXPECT_EQ(not_ready->body, "not ready: no cluster yet; run it\nnot ready: no disk\n");
  EXPECT_EQ(std::string(CheckReadyOverHttp(address).message()),
            "not ready: no cluster yet; run it\nnot ready: no disk");
  EXPECT_EQ(client.Get("/readyz?local")->body, "not ready: no disk\n");
  EXPECT_EQ(client.Get("/readyz?local=1")->body, "not ready: no disk\n");
  ready = true;
  EXPECT_EQ(client.Get("/readyz")->status, 200);
  EXPECT_TRUE(CheckReadyOverHttp(address).ok());
  // A wildcard is where the node listens, not where it can be asked.
  EXPECT_TRUE(CheckReadyOverHttp(fmt::format("0.0.0.0:{}", (*server)->port())).ok());
  EXPECT_EQ(client.Get("/metrics")->body, "more 3\n");
  EXPECT_EQ(client.Get("/other")->status, 404);

  const auto second = HttpServer::Listen(address, &clock);
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(std::string(second.status().message()), HasSubstr("is taken"));
}

// A node's HTTP port with TLS, whose metrics are larger than the sockets hold.
class HttpServerTlsTest : public testing::Test {
 protected:
  void Start(TlsMode mode) {
    tls_ = *NodeTls::Open(mode, authority_.Node("node"), &clock_, &metrics_);
    server_ = *HttpServer::Listen("127.0.0.1:0", &clock_, tls_.get());
    server_->Start({.readiness = [] { return NodeReadiness(); },
                    .health = [] { return NodeReadiness(); },
                    .metrics = [this] { return page_; }});
  }
  // Status 0: no answer.
  httplib::Response Ask(const char* scheme, const char* path, const TlsPaths& files = {}) {
    httplib::Client client(fmt::format("{}://127.0.0.1:{}", scheme, server_->port()), files.cert,
                           files.key);
    client.set_ca_cert_path(files.ca.c_str());
    client.set_read_timeout(60);
    const auto answer = client.Get(path);
    httplib::Response none;
    none.status = 0;
    return answer ? *answer : none;
  }

  const KernelClock clock_;
  MetricsRegistry metrics_;
  const TestAuthority authority_;
  const std::string page_ = std::string(size_t{8} << 20, 'm') + "end";
  std::unique_ptr<NodeTls> tls_;
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTlsTest, WhereTlsIsRequiredPlaintextGetsHealthAndNoMetrics) {
  Start(TlsMode::kRequire);
  EXPECT_EQ(Ask("http", "/healthz").status, 200);
  EXPECT_EQ(Ask("http", "/readyz?full").status, 200);
  EXPECT_EQ(Ask("http", "/metrics").status, 403);
  EXPECT_TRUE(Ask("https", "/metrics", authority_.Trusting()).body == page_);
}

TEST_F(HttpServerTlsTest, ACertificateThatIsShownHasToBeTrusted) {
  std::signal(SIGPIPE, SIG_IGN);  // the library's client writes to who has refused it
  Start(TlsMode::kAllow);
  EXPECT_EQ(Ask("http", "/metrics").status, 200);
  EXPECT_EQ(Ask("https", "/healthz", authority_.User("anna")).status, 200);
  const TestAuthority other;
  TlsPaths foreign = other.User("eve");
  foreign.ca = authority_.Trusting().ca;
  EXPECT_EQ(Ask("https", "/healthz", foreign).status, 0);
}

}  // namespace
}  // namespace quorate
