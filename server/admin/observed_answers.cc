#include "server/admin/observed_answers.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/service/routing.h"

namespace quorate {
namespace {

constexpr size_t kConflictBytesMax = size_t{4} << 20;

}  // namespace

absl::StatusOr<kv::v1::ListConflictsResponse> ConflictsAnswerOf(
    const ClusterView& view, const kv::v1::ListConflictsRequest& request, const ConflictLog& log,
    MonotonicTime now) {
  ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, request.keyspace()));
  const std::vector<ConflictLog::Entry> all = log.List();
  kv::v1::ListConflictsResponse response;
  response.set_dropped(log.dropped());
  size_t bytes = 0;
  // Start with the newest, so that the oldest are dropped if not all fit.
  for (auto entry = all.rbegin(); entry != all.rend() && bytes < kConflictBytesMax; ++entry) {
    if (view.group(entry->group).keyspace != keyspace) {
      continue;
    }
    kv::v1::LostValue& lost = *response.add_lost();
    lost.set_key(entry->lost.key());
    lost.set_version(entry->lost.version());
    lost.set_value(entry->lost.value());
    lost.set_deleted(entry->lost.deleted());
    lost.set_kept_version(entry->lost.kept_version());
    lost.set_age_ms(static_cast<uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(now - entry->when).count()));
    bytes += lost.ByteSizeLong();
  }
  std::reverse(response.mutable_lost()->begin(), response.mutable_lost()->end());
  return response;
}

absl::StatusOr<kv::v1::GetLoadResponse> LoadAnswerOf(
    const ClusterView& view, const kv::v1::GetLoadRequest& request, const LoadTracker& tracker,
    const std::function<bool(const std::string&)>& may_read) {
  if (!request.keyspace().empty() && view.keyspace(request.keyspace()) == nullptr) {
    return RequireKeyspace(view, request.keyspace()).status();
  }
  kv::v1::GetLoadResponse response;
  response.set_node_id(view.self().value());
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    const bool is_wanted = request.keyspace().empty() || request.keyspace() == keyspace.name();
    auto load = is_wanted && !IsHidden(keyspace) ? tracker.LoadOf(keyspace) : std::nullopt;
    if (!load) {
      continue;
    }
    load->set_keys_withheld(!may_read(keyspace.name()));
    if (request.totals_only() || load->keys_withheld()) {
      load->clear_keys();
    }
    if (request.totals_only()) {
      load->clear_partitions();
    }
    *response.add_keyspaces() = *std::move(load);
  }
  return response;
}

absl::StatusOr<kv::v1::GetSamplesResponse> SamplesAnswerOf(const ClusterView& view,
                                                           const kv::v1::GetSamplesRequest& request,
                                                           const RequestSampler& sampler) {
  ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, request.keyspace()));
  const Duration window =
      std::chrono::milliseconds(request.window_ms() == 0 ? UINT32_MAX : request.window_ms());
  RequestSampler::Listing listing =
      sampler.List(*keyspace, std::min(window, RequestSampler::kWindowMax),
                   request.samples_max() == 0 ? SIZE_MAX : request.samples_max());
  kv::v1::GetSamplesResponse response;
  response.set_node_id(view.self().value());
  response.set_span_ms(static_cast<uint32_t>(listing.span / std::chrono::milliseconds(1)));
  for (kv::v1::RequestSample& sample : listing.samples) {
    *response.add_samples() = std::move(sample);
  }
  return response;
}

}  // namespace quorate
