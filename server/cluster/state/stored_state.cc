#include "server/cluster/state/stored_state.h"

#include <algorithm>

#include "fmt/format.h"
#include "server/cluster/state/cluster_delta.h"

namespace quorate {
namespace {

bool ParseStored(std::string_view bytes, google::protobuf::Message* message) {
  return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace

absl::StatusOr<StoredState> StoredState::Read(std::string_view text,
                                              internal::v1::ClusterState* state) {
  std::vector<std::string_view> parts;
  const auto row = StateRow::Of(text, &parts);
  if (!ParseStored(row ? parts.front() : text, state)) {
    return absl::DataLossError("it is not a valid cluster state");
  }
  StoredState stored;
  if (!row) {
    return stored;
  }
  stored.row_ = *row;
  stored.delta_budget_ = parts.front().size();
  // Checksums are not verified, because another program version may encode a state differently.
  internal::v1::ClusterDelta delta;
  for (size_t number = 1; number < parts.size(); ++number) {
    if (!ParseStored(parts[number], &delta) || !ApplyDelta(state, delta)) {
      return absl::DataLossError(fmt::format("change {} of {} does not go on from epoch {}", number,
                                             parts.size() - 1, state->epoch()));
    }
    stored.delta_budget_ -= std::min(stored.delta_budget_, parts[number].size() + kRecordWeight);
  }
  return stored;
}

std::string StoredState::Write(const internal::v1::ClusterState& state,
                               const std::vector<std::string>& deltas) {
  size_t weight = 0;
  for (const std::string& delta : deltas) {
    weight += delta.size() + kRecordWeight;
  }
  if (!deltas.empty() && weight <= delta_budget_) {
    delta_budget_ -= weight;
    return row_.Append(deltas);
  }
  const std::string base = state.SerializeAsString();
  delta_budget_ = base.size();
  return row_.Begin(base);
}

}  // namespace quorate
