// Reads and writes one key of each keyspace named, four times a second, and prints a line of JSON
// for each call: what a client sees of a partition of the network (pacelc.py).
//
//   paced_load ENDPOINT[,ENDPOINT…] KEYSPACE[,KEYSPACE…] SECONDS
#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "quorate/client.h"

namespace quorate {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kEvery{250};
constexpr std::chrono::seconds kTimeout{2};

double Seconds(Clock::time_point time) {
  return std::chrono::duration<double>(time.time_since_epoch()).count();
}

template <class Result>
void Print(const std::string& keyspace, const char* kind, Clock::time_point begun,
           const Result& result) {
  const bool absent = result.reason == client::Reason::kKeyNotFound;
  fmt::print(
      "{{\"keyspace\":\"{}\",\"f\":\"{}\",\"begin\":{:.6f},\"end\":{:.6f},\"outcome\":\"{}\","
      "\"version\":\"{}\"}}\n",
      keyspace, kind, Seconds(begun), Seconds(Clock::now()),
      absent ? "done" : client::OutcomeName(result.outcome), result.version.ToHex());
}

int Run(const std::string& endpoints, const std::string& names, int seconds) {
  const auto client = client::Client::Connect({.endpoints = absl::StrSplit(endpoints, ',')});
  if (!client.ok()) {
    fmt::print(stderr, "{}\n", client.status().ToString());
    return 2;
  }
  std::vector<client::Keyspace> keyspaces;
  for (const std::string& name : std::vector<std::string>(absl::StrSplit(names, ','))) {
    keyspaces.push_back((*client)->keyspace(name));
  }
  const Clock::time_point end = Clock::now() + std::chrono::seconds(seconds);
  for (Clock::time_point now = Clock::now(); now < end; now += kEvery) {
    for (const client::Keyspace& keyspace : keyspaces) {
      const std::string& name = keyspace.name();
      keyspace.PutAsync("k", "v", {.timeout = kTimeout},
                        [name, begun = Clock::now()](const client::WriteResult& result) {
                          Print(name, "write", begun, result);
                        });
      keyspace.GetAsync("k", {.timeout = kTimeout},
                        [name, begun = Clock::now()](const client::GetResult& result) {
                          Print(name, "read", begun, result);
                        });
    }
    std::this_thread::sleep_until(now + kEvery);
  }
  std::this_thread::sleep_for(kTimeout);
  return 0;
}

}  // namespace
}  // namespace quorate

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: paced_load ENDPOINTS KEYSPACES SECONDS\n", stderr);
    return 2;
  }
  return quorate::Run(argv[1], argv[2], std::atoi(argv[3]));
}
