// Programs in which somebody else was first to initialise OpenSSL, so that it cleans up at exit.
#include "common/tls/grpc_exit.h"

#include <grpc/grpc.h>
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "common/tls/grpc_dial.h"
#include "common/tls/tls_material.h"

namespace quorate {
namespace {

// The exit codes say what OpenSSL finds when it is about to free its state.
enum Found : int { kGrpcHasEnded = 10, kGrpcRunsAtOnce, kGrpcRunsAfterTheWait };

std::atomic<bool> cleanup_has_begun{false};
std::chrono::steady_clock::time_point exit_began;

void ExitWithWhatIsFound() {
  const bool has_waited = std::chrono::steady_clock::now() - exit_began >= kGrpcEndWaitMax;
  std::_Exit(grpc_is_initialized() == 0 ? kGrpcHasEnded
             : has_waited               ? kGrpcRunsAfterTheWait
                                        : kGrpcRunsAtOnce);
}

// OpenSSL calls its handlers in reverse order, so those of `program` come before the verdict.
[[noreturn]] void RunAndExit(void (*program)()) {
  std::atexit(OPENSSL_cleanup);
  OPENSSL_atexit(ExitWithWhatIsFound);
  program();
  exit_began = std::chrono::steady_clock::now();
  std::exit(0);
}

// As a handshake does, a thread holds on to gRPC after the program has closed everything.
void CloseWhileAThreadIsBusy() {
  std::thread([channel = GrpcDial::With({}).ChannelTo("127.0.0.1:1", {})]() mutable {
    cleanup_has_begun.wait(false);
    std::this_thread::sleep_for(std::chrono::milliseconds(50));  // the rest of its work
    channel = nullptr;
  }).detach();
  OPENSSL_atexit([] {
    cleanup_has_begun = true;
    cleanup_has_begun.notify_one();
  });
}

void CloseInAnExitHandler() {
  static auto* dial = new GrpcDial();
  std::atexit([] { delete dial; });
  *dial = GrpcDial::With({});
}

void LeaveADialOpen() {
  [[maybe_unused]] static const auto* const kDial = new GrpcDial(GrpcDial::With({}));
}

void KeepGrpcForOtherUses() {
  grpc_init();
  GrpcDial::With({});
}

class GrpcExitDeathTest : public testing::Test {
 protected:
  void SetUp() override { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(GrpcExitDeathTest, OpenSslIsFreedOnlyAfterGrpcHasEnded) {
  EXPECT_EXIT(RunAndExit(CloseWhileAThreadIsBusy), testing::ExitedWithCode(kGrpcHasEnded), "");
}

TEST_F(GrpcExitDeathTest, TheProgramsOwnExitHandlersComeFirst) {
  EXPECT_EXIT(RunAndExit(CloseInAnExitHandler), testing::ExitedWithCode(kGrpcHasEnded), "");
}

TEST_F(GrpcExitDeathTest, AClientThatIsNeverClosedDoesNotDelayTheExit) {
  EXPECT_EXIT(RunAndExit(LeaveADialOpen), testing::ExitedWithCode(kGrpcRunsAtOnce), "");
}

TEST_F(GrpcExitDeathTest, TheWaitIsBounded) {
  EXPECT_EXIT(RunAndExit(KeepGrpcForOtherUses), testing::ExitedWithCode(kGrpcRunsAfterTheWait), "");
}

}  // namespace
}  // namespace quorate
