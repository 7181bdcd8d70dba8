// One of several servers leads and writes a report. A leader may be paused at any moment and wake
// up believing that it still leads, so its writes carry a check that the store judges.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "quorate/client.h"
#include "quorate/lock.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr auto kTtl = 1min;  // so long nobody leads after a leader has died
constexpr int kRepeatsMax = 3;

// Done: written while `lead` was the leader's. kConditionFalse: it is not any more; stop the work,
// and campaign again. Still unknown: it may be written, but never after another has been elected.
qc::Result Publish(const qc::Lock& lead, const std::string& report) {
  qc::BatchOperations writes;
  writes.Put(lead.KeyBeside("report"), report);
  qc::BatchResult written = lead.Commit(writes);
  for (int i = 0; written.outcome == qc::Outcome::kUnknown && i < kRepeatsMax; ++i) {
    written = lead.Commit(writes, {.request_id = written.request_id});
  }
  return written;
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
    std::cerr << "usage: leader_election HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-leaders", {}));
  const qc::Keyspace leaders = (*client)->keyspace("cookbook-leaders");

  const qc::Election election(leaders, "reporter", kTtl);
  const qc::LockResult anna = election.Campaign("anna");  // waits until she leads
  Must(anna);
  std::cout << "anna writes: " << Publish(anna.lock, "by anna").outcome << "\n";
  const qc::LockResult early = election.Campaign("ben", {.wait_max = 0s});
  std::cout << "ben tries: " << early.reason << ", " << early.holder << " leads\n";

  Must(leaders.Delete(anna.lock.key()));  // as if she were paused until her key has expired
  qc::LockResult ben = election.Campaign("ben");
  Must(ben);
  std::cout << "leader: " << election.Leader().value << "\n";
  std::cout << "ben writes: " << Publish(ben.lock, "by ben").outcome << "\n";

  const qc::Result late = Publish(anna.lock, "by anna, late");
  std::cout << "anna wakes and writes: " << late.outcome << ", " << late.reason << "\n";
  std::cout << "report: " << leaders.Get(ben.lock.KeyBeside("report")).value << "\n";

  Must(ben.lock.Release());  // the next one need not wait for the ttl
  std::cout << "leader after ben resigns: " << election.Leader().reason << "\n";
}
