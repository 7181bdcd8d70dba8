#include "tools/kvctl/import/importer.h"

#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

using client::Reason;

std::string NameOfRecord(const Record& record, uint64_t line, const client::WriteResult& result) {
  return fmt::format("line {}, key {}: {}", line, Printable(record.key),
                     std::string(result.status.message()));
}

}  // namespace

Importer::Importer(PutAsync put, Options options)
    : put_(std::move(put)), options_(std::move(options)), moved_(options_.now()) {}

bool Importer::Put(Record record, uint64_t line) {
  uint64_t number = 0;
  {
    MutexLock lock(&mutex_);
    while (!HasSlotFor(record) && !failed_) {
      Wait();
    }
    if (failed_) {
      return false;
    }
    ++inflight_;
    inflight_bytes_ += BytesOf(record);
    number = done_in_order_ + done_behind_.size();
    done_behind_.push_back(false);
    is_flushed_ = false;
  }
  Send({.record = std::make_shared<const Record>(std::move(record)),
        .line = line,
        .number = number,
        .is_gathered = options_.gather != nullptr},
       options_.gather ? options_.gather : put_);
  return true;
}

void Importer::WaitForAll() {
  MutexLock lock(&mutex_);
  while (inflight_ > 0) {
    Wait();
  }
}

void Importer::SendDelayed() {
  std::vector<Flight> rested;
  {
    MutexLock lock(&mutex_);
    rested.swap(delayed_);
  }
  for (Flight& flight : rested) {
    Send(std::move(flight), put_);
  }
}

void Importer::Wait() {
  if (!std::exchange(is_flushed_, true)) {
    mutex_.Unlock();
    options_.flush();
    mutex_.Lock();
    return;
  }
  if (!stall_to_report_) {
    if (delayed_.empty()) {
      changed_.Wait(&mutex_);
      return;
    }
    changed_.WaitFor(&mutex_, kPause);
    mutex_.Unlock();
    SendDelayed();
    mutex_.Lock();
    return;
  }
  const std::string why = *std::exchange(stall_to_report_, std::nullopt);
  mutex_.Unlock();
  options_.stalled(why);
  mutex_.Lock();
}

uint64_t Importer::done_in_order() const {
  MutexLock lock(&mutex_);
  return done_in_order_;
}

ImportCounts Importer::counts() const {
  MutexLock lock(&mutex_);
  return counts_;
}

client::WriteResult Importer::failure() const {
  MutexLock lock(&mutex_);
  return failure_;
}

void Importer::Send(Flight flight, const PutAsync& put) {
  client::WriteOptions write;
  write.timeout = options_.timeout;
  write.request_id = flight.request_id;
  write.ttl = flight.record->ttl;
  write.condition.if_absent = options_.if_absent;
  flight.sent = options_.now();
  const std::shared_ptr<const Record> record = flight.record;
  put(*record, write, [this, flight = std::move(flight)](client::WriteResult result) mutable {
    OnAnswer(std::move(result), std::move(flight));
  });
}

void Importer::OnAnswer(client::WriteResult result, Flight flight) {
  // One bad record gets its whole batch refused. Sent alone, each shows whether it is the one.
  const bool was_gathered = std::exchange(flight.is_gathered, false);
  if (was_gathered && result.outcome == client::Outcome::kNotDone &&
      result.reason == Reason::kInvalidArgument && failure().ok()) {
    Send(std::move(flight), put_);
    return;
  }
  {
    MutexLock lock(&mutex_);
    if (!MayRetry(result)) {
      // With the lock held: the importer may be gone as soon as its last answer is in.
      Count(std::move(result), flight);
      changed_.NotifyAll();
      return;
    }
    if (!std::exchange(stalled_, true)) {
      stall_to_report_ = NameOfRecord(*flight.record, flight.line, result);
      changed_.NotifyAll();
    }
    // What was definitely not done is a new write.
    const bool unknown = result.outcome == client::Outcome::kUnknown;
    flight.request_id = unknown ? result.request_id : std::nullopt;
    if (options_.now() - flight.sent < kPause) {
      // Further delayed retries do not shorten the pause.
      if (delayed_.empty()) {
        changed_.NotifyAll();
      }
      delayed_.push_back(std::move(flight));
      return;
    }
  }
  Send(std::move(flight), put_);
}

bool Importer::MayRetry(const client::WriteResult& result) const {
  if (result.ok() || failed_ || options_.now() - moved_ >= kStallTimeMax) {
    return false;
  }
  if (result.outcome == client::Outcome::kUnknown && !result.request_id) {
    return false;
  }
  switch (result.reason) {
    case Reason::kDeadline:
    case Reason::kCannotServe:
    case Reason::kOverloaded:
      return true;
    case Reason::kUnreachable:
      return counts_.records + counts_.skipped > 0;
    default:
      return false;
  }
}

void Importer::Count(client::WriteResult result, const Flight& flight) {
  --inflight_;
  inflight_bytes_ -= BytesOf(*flight.record);
  if (result.ok() || result.reason == Reason::kConditionFalse) {
    done_behind_[flight.number - done_in_order_] = true;
    for (; !done_behind_.empty() && done_behind_.front(); ++done_in_order_) {
      done_behind_.pop_front();
    }
    ++(result.ok() ? counts_.records : counts_.skipped);
    counts_.bytes += result.ok() ? BytesOf(*flight.record) : 0;
    moved_ = options_.now();
    stalled_ = false;
    stall_to_report_.reset();
    return;
  }
  ++(result.outcome == client::Outcome::kUnknown ? counts_.unknown : counts_.refused);
  if (!std::exchange(failed_, true)) {
    result.status =
        absl::Status(result.status.code(), NameOfRecord(*flight.record, flight.line, result));
    failure_ = std::move(result);
  }
}

}  // namespace quorate::kvctl
