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
    : put_(std::move(put)), options_(std::move(options)), began_(options_.now()), moved_(began_) {}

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
  Send({.record = std::make_shared<Record>(std::move(record)),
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
  flight.sent = options_.now();
  if (options_.cluster_time &&
      !CountTtlFrom(*options_.cluster_time + absl::FromChrono(flight.sent - began_),
                    flight.record.get())) {
    MutexLock lock(&mutex_);
    ++counts_.expired;
    NoteDone(flight);
    FreeSlot(flight);
    return;
  }
  client::WriteOptions write;
  write.timeout = options_.timeout;
  write.request_id = flight.request_id;
  write.ttl = flight.record->ttl;
  write.condition.if_absent = options_.if_absent;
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
      FreeSlot(flight);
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

void Importer::FreeSlot(const Flight& flight) {
  --inflight_;
  inflight_bytes_ -= BytesOf(*flight.record);
  changed_.NotifyAll();
}

void Importer::NoteDone(const Flight& flight) {
  done_behind_[flight.number - done_in_order_] = true;
  for (; !done_behind_.empty() && done_behind_.front(); ++done_in_order_) {
    done_behind_.pop_front();
  }
  moved_ = options_.now();
  stalled_ = false;
  stall_to_report_.reset();
}

void Importer::Count(client::WriteResult result, const Flight& flight) {
  if (result.ok() || result.reason == Reason::kConditionFalse) {
    ++(result.ok() ? counts_.records : counts_.skipped);
    counts_.bytes += result.ok() ? BytesOf(*flight.record) : 0;
    NoteDone(flight);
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
