#include "server/runtime/tls/node_tls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/testing/manual_loops.h"
#include "common/tls/test_authority.h"

namespace quorate {
namespace {

class NodeTlsTest : public testing::Test {
 protected:
  NodeTlsTest() { clock_.wall_offset_us += KernelClock().WallNow() - clock_.WallNow(); }
  absl::StatusOr<std::unique_ptr<NodeTls>> Open(const TlsPaths& paths) {
    return NodeTls::Open(TlsMode::kRequire, paths, &clock_, &metrics_);
  }
  [[nodiscard]] Validity Hours(int from, int until) const {
    const WallSeconds now = WallSecondsOf(clock_);
    return {now + std::chrono::hours(from), now + std::chrono::hours(until)};
  }

  ManualScheduler clock_;
  MetricsRegistry metrics_;
  const TestAuthority authority_;
};

TEST_F(NodeTlsTest, DoesNotStartWithWhatNoPeerWouldTake) {
  EXPECT_THAT(MessageOf(Open(authority_.User("anna")).status()),
              testing::HasSubstr("is not a node's"));
  EXPECT_THAT(MessageOf(Open(authority_.Node("old", Hours(-2, -1))).status()),
              testing::HasSubstr("old.crt: certificate \"node\" expired"));
  const TlsPaths paths = authority_.Node("foreign");
  WriteTestFile(paths.ca, TestAuthority().pem());
  EXPECT_THAT(MessageOf(Open(paths).status()), testing::HasSubstr("is untrusted"));
  EXPECT_EQ((*NodeTls::Open(TlsMode::kOff, paths, &clock_, &metrics_))->keys(), nullptr);
}

TEST_F(NodeTlsTest, GoesOnWithWhatItHasUntilTheFilesFitTogether) {
  const TlsPaths paths = authority_.Node("a", Hours(-1, 1));
  const auto tls = *Open(paths);
  const auto first = tls->keys();
  tls->Refresh();
  EXPECT_EQ(tls->keys(), first) << "or peers would make their channels anew";
  EXPECT_EQ(metrics_.Sum("quorate_tls_valid_seconds"), 3600);

  const Issued next = *authority_.issuer().ForNode({}, Hours(-1, 2));
  WriteTestFile(paths.key, next.key);
  tls->Refresh();
  EXPECT_EQ(tls->keys(), first);
  EXPECT_EQ(metrics_.Sum("quorate_tls_files_refused"), 1);

  WriteTestFile(paths.cert, next.cert);
  tls->Refresh();
  EXPECT_EQ(tls->keys()->texts.cert, next.cert);
  EXPECT_EQ(metrics_.Sum("quorate_tls_files_refused"), 0);
  EXPECT_EQ(metrics_.Sum("quorate_tls_valid_seconds"), 7200);
}

TEST_F(NodeTlsTest, ReportsUnchangedFilesOnceTheyHaveExpired) {
  const auto tls = *Open(authority_.Node("a", Hours(-1, 1)));
  const auto first = tls->keys();
  clock_.RunFor(std::chrono::hours(2));
  tls->Refresh();
  EXPECT_EQ(metrics_.Sum("quorate_tls_files_refused"), 1);
  EXPECT_EQ(tls->keys(), first);

  authority_.Node("a", Hours(-1, 1));
  tls->Refresh();
  EXPECT_EQ(metrics_.Sum("quorate_tls_files_refused"), 0);
}

TEST_F(NodeTlsTest, TakesUpACertificateOnceItsTimeHasCome) {
  const auto tls = *Open(authority_.Node("a", Hours(-1, 2)));
  const auto first = tls->keys();
  authority_.Node("a", Hours(1, 5));
  tls->Refresh();
  EXPECT_EQ(tls->keys(), first);
  clock_.RunFor(std::chrono::hours(1));
  tls->Refresh();
  EXPECT_NE(tls->keys(), first);
}

}  // namespace
}  // namespace quorate
