// Transfers between accounts in any partitions. No money is lost or made, and no account is
// overdrawn, however many servers run this at once.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr const char* kAccounts = "cookbook-accounts";
constexpr int kRepeatsMax = 3;

// A read that fails ends the transaction with its error, so 0 is never used in its place.
int64_t Balance(qc::Transaction& transaction, const std::string& account) {
  return std::stoll(transaction.Get(kAccounts, account).value_or("0"));
}

// `amount` is above 0. kRefused: there is too little. Still unknown: a new call may pay twice.
qc::Result Transfer(qc::Client& client, const std::string& from, const std::string& to,
                    int64_t amount) {
  qc::TransactionResult result = client.Transact([&](qc::Transaction& transaction) {
    if (Balance(transaction, from) < amount) {
      return absl::FailedPreconditionError(from + " has too little");
    }
    transaction.Put(kAccounts, from, std::to_string(Balance(transaction, from) - amount));
    transaction.Put(kAccounts, to, std::to_string(Balance(transaction, to) + amount));
    return absl::OkStatus();
  });
  const std::vector<qc::TransactionStep> steps = result.steps;
  for (int i = 0; result.outcome == qc::Outcome::kUnknown && i < kRepeatsMax; ++i) {
    result = client.Transact(steps, {.request_id = result.request_id});
  }
  return result;
}

// The demonstration ends at what is not done, or unknown, and says which.
void Must(const qc::Result& result) {
  if (!result) {
    std::cerr << result << "\n";
    std::_Exit(1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      qc::Client::Connect({.endpoints = {argc == 2 ? argv[1] : ""}, .default_timeout = 1min});
  if (!client.ok()) {
    std::cerr << "usage: transfer HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace(kAccounts, {}));
  Must((*client)->keyspace(kAccounts).Put("anna", "100"));
  Must((*client)->keyspace(kAccounts).Put("ben", "0"));

  std::atomic<int> paid = 0;
  std::vector<std::jthread> servers(8);
  for (std::jthread& server : servers) {  // all at once, but the money is enough for only three
    server = std::jthread([&] {
      const qc::Result result = Transfer(**client, "anna", "ben", 30);
      if (result.reason != qc::Reason::kRefused) {
        Must(result);
        ++paid;
      }
    });
  }
  servers.clear();  // waits for them

  std::string balances;
  Must((*client)->Transact([&](qc::Transaction& transaction) {  // both at one moment
    balances = "anna " + std::to_string(Balance(transaction, "anna"));
    balances += ", ben " + std::to_string(Balance(transaction, "ben"));
    return absl::OkStatus();
  }));
  std::cout << "paid: " << paid << " of 8\n" << balances << "\n";
  return 0;
}
