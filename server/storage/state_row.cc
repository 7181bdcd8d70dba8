#include "server/storage/state_row.h"

#include <fmt/format.h>

#include <utility>

#include "common/status_macros.h"
#include "raft/check.h"
#include "server/storage/byte_codec.h"
#include "server/storage/key_format.h"

namespace quorate {
namespace {

// The head uses the key of a whole state. A version that predates rows parses it as a ClusterState
// of format 2 with 16 bytes in an unknown field, and rejects that format. So it never reads the
// first part, which is an outdated state.
constexpr std::string_view kRowMark("\x08\x02\xc2\x3e\x10", 5);
constexpr size_t kRowHeadBytes = kRowMark.size() + 16;

// head | parts before this write (8) | lp part ...
struct RowText {
  uint64_t parts = 0;
  uint64_t sum = 0;
  uint64_t parts_before = 0;
  std::vector<std::string_view> last{};
};

std::string EncodeRowText(const RowText& row) {
  std::string text(kRowMark);
  AppendBigEndian<8>(&text, row.parts);
  AppendBigEndian<8>(&text, row.sum);
  AppendBigEndian<8>(&text, row.parts_before);
  for (const std::string_view part : row.last) {
    AppendLengthPrefixed(&text, part);
  }
  return text;
}

std::optional<RowText> DecodeRowText(std::string_view text) {
  if (!text.starts_with(kRowMark)) {
    return std::nullopt;
  }
  ByteReader reader(text.substr(kRowMark.size()));
  RowText row;
  bool whole =
      reader.Read<8>(&row.parts) && reader.Read<8>(&row.sum) && reader.Read<8>(&row.parts_before);
  while (whole && !reader.rest().empty()) {
    whole = reader.ReadLengthPrefixed(&row.last.emplace_back());
  }
  QUORATE_CHECK(whole && row.last.size() <= row.parts, "texts of rows are made in this file");
  return row;
}

std::string RowPartName(uint64_t number) { return fmt::format("{}/{}", kClusterStateName, number); }

uint64_t RowSumWith(uint64_t sum, std::string_view part) {
  return XXH3_64bits_withSeed(part.data(), part.size(), sum);
}

absl::Status DamagedRow(std::string_view why) {
  return absl::DataLossError(fmt::format("the stored cluster state is damaged: {}", why));
}

absl::StatusOr<std::string> ReadRow(std::string_view head, const StateRecordReader& read) {
  ByteReader reader(head.substr(kRowMark.size()));
  RowText row;
  if (!reader.Read<8>(&row.parts) || !reader.Read<8>(&row.sum) || !reader.rest().empty() ||
      row.parts == 0) {
    return DamagedRow(fmt::format("record {} cannot be read", kClusterStateName));
  }
  std::string text = EncodeRowText(row);
  uint64_t sum = 0;
  for (uint64_t number = 0; number < row.parts; ++number) {
    ASSIGN_OR_RETURN(const auto part, read(RowPartName(number)));
    if (!part.has_value()) {
      return DamagedRow(
          fmt::format("record {} is missing, one of {}", RowPartName(number), row.parts));
    }
    sum = RowSumWith(sum, *part);
    AppendLengthPrefixed(&text, *part);
  }
  if (sum != row.sum) {
    return DamagedRow(fmt::format("records {} to {} are not those that were written",
                                  RowPartName(0), RowPartName(row.parts - 1)));
  }
  return text;
}

}  // namespace

std::optional<StateRow> StateRow::Of(std::string_view text, std::vector<std::string_view>* parts) {
  auto decoded = DecodeRowText(text);
  if (!decoded) {
    return std::nullopt;
  }
  StateRow row;
  row.parts_ = decoded->parts;
  row.sum_ = decoded->sum;
  *parts = std::move(decoded->last);
  return row;
}

std::string StateRow::Begin(std::string_view part) {
  const uint64_t before = std::exchange(parts_, 1);
  sum_ = RowSumWith(0, part);
  return EncodeRowText({.parts = parts_, .sum = sum_, .parts_before = before, .last = {part}});
}

std::string StateRow::Append(const std::vector<std::string>& parts) {
  const uint64_t before = std::exchange(parts_, parts_ + parts.size());
  for (const std::string& part : parts) {
    sum_ = RowSumWith(sum_, part);
  }
  return EncodeRowText(
      {.parts = parts_, .sum = sum_, .parts_before = before, .last = {parts.begin(), parts.end()}});
}

std::vector<StateRecord> StateRecordsOf(std::string_view text) {
  const auto row = DecodeRowText(text);
  std::vector<StateRecord> records = {{.name = std::string(kClusterStateName),
                                       .content = row ? text.substr(0, kRowHeadBytes) : text}};
  if (!row) {
    return records;
  }
  uint64_t number = row->parts - row->last.size();
  for (const std::string_view part : row->last) {
    records.push_back({.name = RowPartName(number++), .content = part});
  }
  // One by one: the data store bears no deletion of a range within a kind of records (rocks.cc).
  for (; number < row->parts_before; ++number) {
    records.push_back({.name = RowPartName(number), .content = std::nullopt});
  }
  return records;
}

absl::StatusOr<std::string> ReadStateText(const StateRecordReader& read) {
  ASSIGN_OR_RETURN(auto head, read(std::string(kClusterStateName)));
  if (std::optional<std::string>& found = head; found) {
    return found->starts_with(kRowMark) ? ReadRow(*found, read) : *std::move(found);
  }
  ASSIGN_OR_RETURN(const auto first, read(RowPartName(0)));
  if (first.has_value()) {
    return DamagedRow(fmt::format("record {} is missing", kClusterStateName));
  }
  return std::string();
}

}  // namespace quorate
