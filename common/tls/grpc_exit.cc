#include "common/tls/grpc_exit.h"

#include <dirent.h>
#include <grpc/grpc.h>
#include <openssl/crypto.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <string>
#include <thread>

namespace quorate {
namespace {

[[maybe_unused]] const int kOpenSslOutlivesExit =
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

// These are read after all static destructors have run, so they must have none.
std::atomic<int> grpc_tls_uses{0};
std::atomic<pid_t> grpc_tls_process{0};

// The thread that ends gRPC's others is detached. As it ends, it frees its own part of OpenSSL.
bool HasGrpcShutdownThread() {
  DIR* const threads = opendir("/proc/self/task");
  if (threads == nullptr) {
    return false;
  }
  std::string name;
  for (const dirent* thread = readdir(threads); thread != nullptr && name != "grpc_shutdown";
       thread = readdir(threads)) {
    std::ifstream(std::string("/proc/self/task/") + thread->d_name + "/comm") >> name;
  }
  closedir(threads);
  return name == "grpc_shutdown";
}

void AwaitEndOfGrpc() {
  // The child of a fork has gRPC's state, but none of its threads.
  if (grpc_tls_uses > 0 || grpc_tls_process != getpid()) {
    return;
  }
  const auto end = std::chrono::steady_clock::now() + kGrpcEndWaitMax;
  while ((grpc_is_initialized() != 0 || HasGrpcShutdownThread()) &&
         std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace

GrpcTlsUse::GrpcTlsUse() {
  // The cleanup calls its handlers before it frees anything, the last one first. libssl has one
  // too.
  [[maybe_unused]] static const bool kIsRegistered =
      OPENSSL_init_ssl(0, nullptr) != 0 && OPENSSL_atexit(AwaitEndOfGrpc) != 0;
  grpc_tls_process = getpid();
  ++grpc_tls_uses;
}

GrpcTlsUse::~GrpcTlsUse() { --grpc_tls_uses; }

}  // namespace quorate
