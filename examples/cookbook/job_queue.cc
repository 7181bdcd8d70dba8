// A queue whose jobs are done at least once. A worker claims a job by a key with a ttl beside it;
// if the worker dies, the claim expires and the job is delivered again.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

using qc::Condition;

// The common {tag} lets one atomic batch have all three keys of a job.
std::string JobKey(const std::string& id) { return "{mail}job/" + id; }
std::string ClaimKey(const std::string& id) { return "{mail}claim/" + id; }
std::string CountKey(const std::string& id) { return "{mail}deliveries/" + id; }

struct Job : qc::Result {
  std::string id{};
  std::string body{};
  qc::Version claim{};
  int64_t delivery = 0;  // set aside a job that comes too often: it may be what kills its workers
};

// kConditionFalse: it is in the queue already. Unknown: call again; at worst it is done twice.
qc::Result Enqueue(const qc::Keyspace& queue, const std::string& id, const std::string& body) {
  return queue.Put(JobKey(id), body, {.condition = Condition::IfAbsent()});
}

// Waits for a job, which is the caller's for `lease`. Unless it is done, do no work and call again:
// a claim of unknown outcome expires as that of a dead worker does.
Job Take(const qc::Keyspace& queue, std::chrono::milliseconds lease) {
  // Events only say "look again", so a reset is one like any other. The first is kReady: as the
  // watch has begun before the first look, nothing can slip in between.
  qc::Watch changes = queue.Watch({.routing_key = "mail"}, {.from_now = true, .keys_only = true});
  qc::WatchUpdate update;
  while ((update = changes.Next())) {
    if (update.events.empty()) {
      continue;
    }
    qc::ScannedEntries jobs =
        queue.ScanAll({.prefix = JobKey(""), .routing_key = "mail"}, {.limit = 100});
    for (const auto& job : jobs) {
      if (!job.ok()) {
        return {jobs.result()};
      }
      const std::string id = job->key.substr(JobKey("").size());
      qc::BatchOperations claim;
      claim.PutWithTtl(ClaimKey(id), "", lease, Condition::IfAbsent()).Increment(CountKey(id));
      claim.Check(job->key, Condition::IfVersion(job->version));  // not finished since the scan
      const qc::BatchResult taken = queue.Batch(claim, {.atomic = true});
      if (taken.reason != qc::Reason::kConditionFalse) {
        return {taken, id, job->value, taken.operations[0].version, taken.operations[1].number};
      }
    }
  }
  return {update};
}

// kConditionFalse: the lease was over, and the job is another's. Unknown: it may come again.
qc::Result Finish(const qc::Keyspace& queue, const Job& job) {
  qc::BatchOperations finish;
  finish.Delete(ClaimKey(job.id), Condition::IfVersion(job.claim));
  return queue.Batch(finish.Delete(JobKey(job.id)).Delete(CountKey(job.id)), {.atomic = true});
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
    std::cerr << "usage: job_queue HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-queue", {}));
  const qc::Keyspace queue = (*client)->keyspace("cookbook-queue");

  Must(Enqueue(queue, "order-17", "send the receipt"));
  const Job anna = Take(queue, 500ms);  // and then she hangs
  Must(anna);
  std::cout << "anna takes " << anna.id << ", delivery " << anna.delivery << "\n";
  const Job ben = Take(queue, 10min);  // waits until her claim has expired
  Must(ben);
  std::cout << "ben takes " << ben.id << ", delivery " << ben.delivery << ": " << ben.body << "\n";
  std::cout << "anna finishes late: " << Finish(queue, anna).reason << "\n";
  std::cout << "ben finishes: " << Finish(queue, ben).outcome << "\n";
  std::cout << "the job afterwards: " << queue.Get(JobKey(ben.id)).reason << "\n";
}
