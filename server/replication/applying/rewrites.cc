#include "server/replication/applying/rewrites.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <string_view>
#include <utility>

#include "server/replication/applying/batch_writes.h"

namespace quorate {
namespace {

// No command rewrites more, so a measurement ends here.
constexpr size_t kRewrittenBytesMax =
    BatchWrites::kTouchedBytesMax + BatchWrites::kAtomicReadBytesMax;
// A worker looks up no more keys for one command, nor do the readers at a time.
constexpr size_t kMeasuredKeysMax = 16;
// The room that was taken for the log entry covers a rewrite of this size.
constexpr size_t kNegligibleRewriteBytes = 128;

CommandKeys KeysRewrittenBy(const internal::v1::BatchCommand& batch, bool stores_reads) {
  CommandKeys keys;
  for (const internal::v1::BatchStep& step : batch.steps()) {
    if (step.has_touch() || (step.has_get() && stores_reads)) {
      keys.push_back(KeyOfStep(step));
    }
  }
  return keys;
}

// Deletes and merges seldom keep siblings that they do not carry, so none is refused for that.
bool MayKeepSiblings(const internal::v1::Command& command) {
  return command.has_sibling_write() || command.merge().siblings() ||
         std::ranges::any_of(command.merges().merges(), &internal::v1::MergeCommand::siblings);
}

// A batch may touch values that it has just put, which no lookup finds.
size_t OwnBytesTouchedBy(const internal::v1::Command& command) {
  if (std::ranges::none_of(command.batch().steps(), &internal::v1::BatchStep::has_touch)) {
    return 0;
  }
  std::map<std::string_view, size_t> largest_put;
  size_t bytes = 0;
  for (const internal::v1::BatchStep& step : command.batch().steps()) {
    size_t& put = largest_put[KeyOfStep(step)];
    put = std::max(put, step.put().value().size());
    bytes += step.has_touch() ? put : 0;
  }
  return std::min(bytes, kRewrittenBytesMax);
}

size_t BytesOfResolve(const internal::v1::TransactionRecord& record, SizeOfValue size_of) {
  return record.batch().ByteSizeLong() +
         SumOfValues(KeysRewrittenBy(record.batch(), /*stores_reads=*/false), size_of);
}

}  // namespace

CommandKeys KeysRewrittenBy(const internal::v1::Command& command) {
  return command.has_touch() || (command.has_sibling_write() && StoresValue(command))
             ? KeysReadBy(command, /*with_plain_puts=*/false)
             : KeysRewrittenBy(command.batch(),
                               std::ranges::any_of(command.batch().steps(), WritesKey));
}

size_t SumOfValues(const CommandKeys& keys, SizeOfValue size_of) {
  size_t bytes = 0;
  for (const std::string_view key : keys) {
    bytes += bytes < kRewrittenBytesMax ? size_of(key) : 0;
  }
  return std::min(bytes, kRewrittenBytesMax);
}

std::optional<size_t> RewrittenBytesFromMemory(const DataStore& data, ReplicaId replica,
                                               const internal::v1::Command& command,
                                               bool expects_large_values) {
  const CommandKeys keys = KeysRewrittenBy(command);
  // The renewal of a lock must not wait behind large values.
  if (keys.size() > (expects_large_values && !MayRenewLock(command) ? 0 : kMeasuredKeysMax)) {
    return std::nullopt;
  }
  size_t bytes = OwnBytesTouchedBy(command);
  for (const std::string_view key : keys) {
    if (bytes >= ReaderPool::kBytesOfReader) {
      return std::nullopt;
    }
    const auto stored = data.GetFromMemory(replica, key);
    if (!stored.ok()) {
      return std::nullopt;
    }
    if (const std::optional<StoredValue>& record = *stored) {
      bytes += record->value_bytes;
    }
  }
  return bytes;
}

void MeasureRewrite(HostContext* context, ReplicaId replica,
                    const std::shared_ptr<WriteRequest>& write, Task done) {
  struct Measurement {
    CommandKeys keys;
    Task done;
    std::atomic<size_t> keys_read{0};
    std::atomic<size_t> bytes{0};
  };
  const auto all = std::make_shared<Measurement>();
  all->keys = KeysRewrittenBy(write->command());
  all->bytes = OwnBytesTouchedBy(write->command());
  all->done = std::move(done);
  const size_t tasks = std::min(all->keys.size(), kMeasuredKeysMax);
  for (size_t task = 0; task < tasks; ++task) {
    context->readers->Post(context->QueueOf(ReaderPool::Kind::kPrefetches, write->group()), [=] {
      for (size_t i = task; i < all->keys.size(); i += tasks) {
        if (all->bytes < kRewrittenBytesMax && !write->ended()) {
          all->bytes += context->data->Prefetch(replica, all->keys[i]);
        }
        if (++all->keys_read == all->keys.size()) {
          write->rewritten_bytes = std::min(all->bytes.load(), kRewrittenBytesMax);
          all->done();
        }
      }
    });
  }
}

bool TakeSpaceForRewrite(const HostContext& context, const ReplicaState& replica,
                         const internal::v1::Command& command, const ApplyBatch& batch) {
  if (context.space == nullptr || replica.group().IsZero()) {
    return true;
  }
  // An error is left for applying to find.
  const auto size_of = [&](std::string_view key) {
    const auto stored = context.data->GetWithPending(replica.replica(), key, batch, 0);
    return stored.value_or(std::nullopt).value_or(StoredValue()).value_bytes;
  };
  const CommandKeys keys = MayKeepSiblings(command) ? KeysReadBy(command, /*with_plain_puts=*/false)
                                                    : KeysRewrittenBy(command);
  size_t bytes = SumOfValues(keys, size_of) + OwnBytesTouchedBy(command);
  if (command.transaction().kind() == internal::v1::TransactionCommand::KIND_RESOLVE) {
    const auto found = replica.transactions().Find(command.transaction().attempt());
    if (found != replica.transactions().records().end()) {
      bytes = BytesOfResolve(*found->second, size_of);
    }
  }
  if (context.space->IsOvercommitted() && StoresValue(command)) {
    bytes += command.ByteSizeLong();
  } else if (bytes <= kNegligibleRewriteBytes) {
    return true;
  }
  return context.space->Take(DiskSpace::Use::kRewrite, bytes) == DiskSpace::Fit::kYes;
}

void ReserveSpaceForResolves(const HostContext& context, ReplicaState& replica) {
  const TransactionRecords& records = replica.transactions().records();
  auto& reserved = replica.space_for_resolves();
  std::erase_if(reserved, [&records](const auto& each) { return !records.contains(each.first); });
  const auto size_of = [&](std::string_view key) {
    return context.data->Prefetch(replica.replica(), key);
  };
  for (const auto& [index, record] : records) {
    if (context.space != nullptr && record->has_batch() && !reserved.contains(index)) {
      reserved[index] =
          context.space->Reserve(DiskSpace::Use::kRewrite, BytesOfResolve(*record, size_of));
    }
  }
}

}  // namespace quorate
