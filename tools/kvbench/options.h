// The command line of kvbench.
#ifndef TOOLS_KVBENCH_OPTIONS_H_
#define TOOLS_KVBENCH_OPTIONS_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kvbench {

enum class Command : uint8_t { kLoad, kRun, kEchoServer };
enum class TargetKind : uint8_t { kQuorate, kEcho, kEtcd };
enum class OperationKind : uint8_t {
  kGet,
  kPut,
  kConditionalPut,
  kIncrement,
  kTransaction,  // puts two keys
  kTransfer,     // gets two keys, then puts both unless one has changed
  kYcsbA,        // these are mixtures of requests (workload.h)
  kYcsbB,
  kYcsbC,
  kYcsbD,
  kYcsbE,
  kYcsbF,
};
// Their names on the command line and in reports.
inline constexpr std::array<std::string_view, 12> kOperationNames = {
    "get",    "put",    "conditional-put", "increment", "transaction", "transfer",
    "ycsb-a", "ycsb-b", "ycsb-c",          "ycsb-d",    "ycsb-e",      "ycsb-f"};

struct Options {
  Command command = Command::kRun;

  // load and run
  TargetKind target = TargetKind::kQuorate;
  std::vector<std::string> endpoints;
  std::string keyspace = "bench";  // Quorate only
  std::string cacert;              // the CA file for TLS; empty means plaintext
  std::string cert;                // the client certificate, if any
  std::string key;
  size_t clients = 64;     // requests in flight
  size_t connections = 1;  // to each server
  bool pipeline = false;   // Quorate: operations share a stream, as the client library does it
  bool passed = false;     // Quorate: send to a node that must forward the requests
  size_t keys = 10'000;
  size_t value_bytes = 100;
  bool random_values = false;                    // else one letter over and over
  std::optional<std::chrono::milliseconds> ttl;  // Quorate: of puts; unset: the keyspace's
  uint64_t seed = 1;
  bool json = false;
  OperationKind operation = OperationKind::kPut;

  // run
  std::chrono::nanoseconds warm_up = std::chrono::seconds(1);
  std::chrono::nanoseconds duration = std::chrono::seconds(5);
  double rate = 0;  // operations per second in an open loop; 0 means a closed loop
  // An operation that is not answered this long after it was due has failed, and is not retried.
  std::optional<std::chrono::milliseconds> deadline;
  std::vector<int64_t> server_pids;
  size_t watchers = 0;         // Quorate: how many watches observe the puts
  bool watch_own_key = false;  // each watches one key, instead of all

  // echo-server
  std::string listen = "127.0.0.1:0";
};

// Returns nullopt after printing help or a usage error. The program then exits with *exit_code.
std::optional<Options> ParseCommandLine(int argc, const char* const* argv, int* exit_code);

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_OPTIONS_H_
