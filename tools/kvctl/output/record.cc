#include "tools/kvctl/output/record.h"

#include <algorithm>
#include <cstdint>

#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "quorate/options.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {
namespace {

std::string ExpiresAtText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

}  // namespace

absl::Status TakeExpiry(const std::string& text, Record* record) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) {
    return absl::InvalidArgumentError(
        R"("expires_at" is not a time such as 2026-03-01T14:05:00.000Z)");
  }
  record->expires_at = time;
  return absl::OkStatus();
}

bool CountTtlFrom(absl::Time now, Record* record) {
  // A program that has removed the ttl or set it to 0 may not know of the other field.
  if (!record->expires_at || record->ttl <= client::kNeverExpires) {
    return true;
  }
  const absl::Duration left = std::min(*record->expires_at - now, absl::FromChrono(*record->ttl));
  if (left <= absl::ZeroDuration()) {
    return false;
  }
  record->ttl = absl::ToChronoMilliseconds(absl::Ceil(left, absl::Milliseconds(1)));
  return true;
}

void SetBytes(Json& json, const std::string& name, std::string_view bytes, bool base64) {
  if (!base64 && IsUtf8(bytes)) {
    json[name] = bytes;
  } else {
    json[name + "_b64"] = ToBase64(bytes);
  }
}

std::string RecordLine(const Record& record) {
  Json json;
  SetBytes(json, "key", record.key);
  SetBytes(json, "value", record.value);
  for (const std::string& sibling : record.siblings) {
    SetBytes(json["siblings"].emplace_back(Json::object()), "value", sibling);
  }
  if (record.ttl) {
    // The time left is an estimate, which may be longer than any that can be written.
    json["ttl_ms"] = std::min(*record.ttl, client::kTtlMax).count();
  }
  if (record.expires_at) {
    json["expires_at"] = ExpiresAtText(*record.expires_at);
  }
  return json.dump();
}

std::string RecordCsvLine(const Record& record) {
  const auto is_text = [](const std::string& bytes) {
    return IsUtf8(bytes) && !bytes.contains('\0');
  };
  // This guards more than IsFormula does; the column "escaped" lets import undo it.
  const auto is_formula = [](std::string_view text) {
    const bool is_number = text.starts_with('-') && ParsePlainNumber(text.substr(1));
    return !is_number && BeginsAsFormula(text);
  };
  const bool base64 = !is_text(record.key) || !is_text(record.value);
  std::vector<std::string> row = {record.key, record.value};
  // Base64 may begin with a plus.
  const auto escape = [&](const auto& change) {
    std::transform(row.begin(), row.end(), row.begin(), change);
  };
  if (base64) {
    escape(ToBase64);
  }
  const bool guarded = std::any_of(row.begin(), row.end(), is_formula);
  if (guarded || base64) {
    escape([&](const std::string& cell) {
      return is_formula(cell) || cell.starts_with('\'') ? "'" + cell : cell;
    });
  }
  row.push_back(record.ttl ? fmt::to_string(std::min(*record.ttl, client::kTtlMax).count()) : "");
  row.emplace_back(base64 ? "base64" : guarded ? "apostrophe" : "");
  row.push_back(record.expires_at ? ExpiresAtText(*record.expires_at) : "");
  return CsvLine(row);
}

absl::Status UnescapeCsv(std::string_view escaped, Record* record) {
  if (escaped.empty()) {
    return absl::OkStatus();
  }
  if (escaped != "base64" && escaped != "apostrophe") {
    return absl::InvalidArgumentError(
        fmt::format("\"escaped\" is {}, not base64, apostrophe or empty", Printable(escaped)));
  }
  for (std::string* cell : {&record->key, &record->value}) {
    cell->erase(0, cell->starts_with('\'') ? 1 : 0);
    ASSIGN_OR_RETURN(*cell, escaped == "base64" ? FromBase64(*cell) : std::move(*cell));
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
