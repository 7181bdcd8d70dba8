#include "server/service/measured_service.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "common/random.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/exchange/request_sampler.h"
#include "server/redis/command.h"
#include "server/service/batch_plan.h"
#include "server/service/transaction_plan.h"

namespace quorate {
namespace {

// At most this many operations of a batch are sampled.
constexpr int kTrackedOperationsMax = 16;

template <class Request>
const std::string& KeyspaceAt(const Request& request, int position) {
  if constexpr (std::is_same_v<Request, kv::v1::TransactRequest>) {
    if (position < request.operations_size()) {
      return KeyspaceOf(request, request.operations(position));
    }
  }
  return request.header().keyspace();
}

// Calls `take(spec, database, key)` for each key, and for each known command that has none.
template <class Take>
void ForEachRedisOperation(const internal::v1::ExecuteRequest& request, Take take) {
  for (const internal::v1::RedisCommand& command : request.commands()) {
    bool has_key = false;
    redis::ForEachKey(command,
                      [&](const redis::CommandSpec& spec, uint32_t database, std::string_view key) {
                        has_key = true;
                        take(spec, database, key);
                      });
    const redis::CommandSpec* const keyless =
        has_key || command.arguments().empty() ? nullptr : redis::FindCommand(command.arguments(0));
    if (keyless != nullptr) {
      take(*keyless, command.database(), std::nullopt);
    }
  }
}

void TrackRedisOperations(const internal::v1::ExecuteRequest& request,
                          const kv::v1::Keyspace& keyspace, double weight, MonotonicTime now,
                          LoadTracker* load) {
  uint64_t left = 0;
  ForEachRedisOperation(request, [&left](const auto&...) { ++left; });
  uint64_t wanted = std::min<uint64_t>(left, kTrackedOperationsMax);
  weight *= std::max(1.0, static_cast<double>(left) / kTrackedOperationsMax);
  SeededRandom random(static_cast<uint64_t>(NanosOf(now)));
  ForEachRedisOperation(request, [&](const redis::CommandSpec& spec, uint32_t database,
                                     std::optional<std::string_view> key) {
    if (UniformBelow(random, left--) >= wanted) {
      return;
    }
    --wanted;
    std::string with_database;
    if (key && database != 0) {
      with_database = fmt::format("[{}] {}", database, *key);
      key = with_database;
    }
    const bool writes = std::min(spec.access, request.access()) != internal::v1::REDIS_ACCESS_READ;
    load->AddOperation(keyspace, key, {writes, weight});
  });
}

}  // namespace

void MeasuredService::SampleRead(const Rpc<kv::v1::GetRequest>& rpc, MonotonicTime now) const {
  RequestSampler* const sampler = context_->sampler;
  const uint64_t id = sampler->DrawRead(rpc.request, now);
  if (id == 0) {
    return;
  }
  rpc.done = [sampler, id,
              reply = std::move(rpc.done)](absl::StatusOr<kv::v1::GetResponse> answer) mutable {
    const auto detail = DetailOf(answer.status());
    sampler->EndRead(id, answer.ok()                       ? &answer->header().receipt()
                         : detail && detail->has_receipt() ? &detail->receipt()
                                                           : nullptr);
    reply(std::move(answer));
  };
}

template <class Request>
void MeasuredService::Track(const Rpc<Request>& rpc, double weight, MonotonicTime now) const {
  const Request& request = rpc.request;
  const auto view = context_->view->Get();
  const kv::v1::Keyspace* const keyspace =
      view == nullptr ? nullptr : view->keyspace(KeyspaceAt(request, 0));
  if (keyspace == nullptr) {
    return;
  }
  LoadTracker::Sample sample{.write = kMethodOf<Request>.writes(), .weight = weight};
  if constexpr (requires { request.operations(); }) {
    sample.write = std::ranges::any_of(request.operations(), IsWrite);
    // The guard has authorised no more operations of a transaction than it may have.
    const int size =
        std::min(request.operations_size(), std::is_same_v<Request, kv::v1::TransactRequest>
                                                ? kTransactionOperationsMax
                                                : kBatchOperationsMax);
    const int count = std::min(size, kTrackedOperationsMax);
    SeededRandom random(static_cast<uint64_t>(NanosOf(now)));
    for (int i = 0; i < count; ++i) {
      const int position =
          count == size ? i : static_cast<int>(UniformBelow(random, static_cast<uint64_t>(size)));
      const kv::v1::BatchOperation& operation = request.operations(position);
      if (const kv::v1::Keyspace* const own = view->keyspace(KeyspaceAt(request, position))) {
        load_->AddOperation(*own, KeyOf(operation), {IsWrite(operation), weight * size / count});
      }
    }
  } else if constexpr (requires { request.commands(); }) {
    sample.write = request.access() != internal::v1::REDIS_ACCESS_READ;
    TrackRedisOperations(request, *keyspace, weight, now, load_);
  } else if constexpr (requires { request.key(); }) {
    load_->AddOperation(*keyspace, request.key(), sample);
  } else {
    load_->AddOperation(*keyspace, std::nullopt, sample);
  }
  rpc.done = [this, sample, now, id = keyspace->keyspace_id(),
              reply = std::move(rpc.done)](absl::StatusOr<ResponseOf<Request>> answer) mutable {
    load_->AddAnswer(id, sample, context_->clock->Now() - now, answer.status());
    reply(std::move(answer));
  };
}

void MeasuredService::Dispatch(const CallContext& call, const KeyValueRpc& rpc) {
  const MonotonicTime now = context_->clock->Now();
  std::visit(
      [&]<class Request>(const Rpc<Request>& each) {
        if (const double weight = draw_.Draw(KeyspaceAt(each.request, 0), now); weight != 0) {
          Track(each, weight, now);
        }
        if constexpr (std::is_same_v<Request, kv::v1::GetRequest>) {
          SampleRead(each, now);
        }
      },
      rpc);
  inner_->Dispatch(call, rpc);
}

}  // namespace quorate
