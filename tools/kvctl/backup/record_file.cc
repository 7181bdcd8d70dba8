#include "tools/kvctl/backup/record_file.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/encoding.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/json_lines.h"
#include "tools/kvctl/import/byte_filter.h"
#include "tools/kvctl/import/json_splitter.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

using kv::v1::StoredRecord;

constexpr size_t kCompressEveryBytes = size_t{128} << 10;
// Twice the largest value, and the rest of its line.
constexpr size_t kRecordLineBytesMax = size_t{40} << 20;
constexpr size_t kRecordFieldsMax = 16;
// Higher levels cost more time than reading the records does.
constexpr int kZstdLevel = 1;

// As SetBytes, without building a JSON value, which took most of a backup's time. Control
// characters also call for base64, since their escapes would take six bytes each.
void AppendBytes(std::string_view name, std::string_view bytes, std::string* line) {
  bool plain = true;
  for (const char c : bytes) {
    plain &= c >= ' ' && c <= '~' && c != '"' && c != '\\';
  }
  const auto is_control = [](unsigned char c) {
    return c < ' ' && c != '\n' && c != '\r' && c != '\t';
  };
  const bool is_text = plain || (std::ranges::none_of(bytes, is_control) && IsUtf8(bytes));
  line->append("\"").append(name).append(is_text ? R"(":")" : R"(_b64":")");
  if (plain || !is_text) {
    line->append(plain ? bytes : ToBase64(bytes));
  } else {
    for (const char c : bytes) {
      const char letter = c == '\n' ? 'n' : c == '\r' ? 'r' : c == '\t' ? 't' : c;
      if (letter != c || c == '"' || c == '\\') {
        line->push_back('\\');
      }
      line->push_back(letter);
    }
  }
  line->push_back('"');
}

void AppendRecordLine(const StoredRecord& record, std::string* lines) {
  *lines += record.deleted() ? R"({"kind":"delete",)" : R"({"kind":"put",)";
  AppendBytes("key", record.key(), lines);
  if (!record.deleted()) {
    lines->push_back(',');
    AppendBytes("value", record.value(), lines);
    lines->append(R"(,"version":")").append(ToHex(record.version())).push_back('"');
  }
  for (int i = 0; i < record.siblings_size(); ++i) {
    *lines += i == 0 ? R"(,"siblings":[{)" : ",{";
    AppendBytes("value", record.siblings(i), lines);
    *lines += i + 1 == record.siblings_size() ? "}]" : "}";
  }
  if (record.expiry_us() != 0) {
    *lines += fmt::format(R"(,"expiry_us":{})", record.expiry_us());
  }
  if (record.ttl_ms() != 0) {
    *lines += fmt::format(R"(,"ttl_ms":{})", record.ttl_ms());
  }
  *lines += "}\n";
}

absl::Status TakeValues(Json& json, StoredRecord* record) {
  auto value = TakeBytes(json, "value");
  const Json& hex = json["version"];
  auto version = FromHex(hex.is_string() ? hex.get_ref<const std::string&>() : "?");
  absl::Status status = value.ok() ? version.status() : value.status();
  record->set_value(std::move(value).value_or(""));
  record->set_version(std::move(version).value_or(""));
  for (auto& [name, field] : json.get_ref<Json::object_t&>()) {
    if ((name == "expiry_us" || name == "ttl_ms") && field.is_number_unsigned()) {
      name == "ttl_ms" ? record->set_ttl_ms(field) : record->set_expiry_us(field);
    } else if (name == "siblings" && field.is_array()) {
      for (Json& sibling : field) {
        auto other = TakeBytes(sibling, "value");
        status.Update(other.status());
        record->add_siblings(std::move(other).value_or(""));
      }
    } else if (name != "kind" && name != "version" && !name.starts_with("key") &&
               !name.starts_with("value")) {
      status.Update(absl::DataLossError("a field is unknown, or has the wrong type"));
    }
  }
  return status;
}

// Returns null unless the line is one object. Json::parse would take half of kvctl's time.
Json ObjectOfLine(std::string_view line) {
  TextStream text(line);
  if (text.Peek() != '{') {
    return nullptr;
  }
  text.TakeWithinLine(1);
  Json object = Json::object();
  for (bool is_first = true;; is_first = false) {
    const absl::StatusOr<bool> more = TakeJsonComma(&text, '}', is_first);
    if (!more.value_or(false)) {
      return more.ok() && text.SkipSpace() == -1 ? std::move(object) : Json();
    }
    const auto name = TakeJsonName(&text);
    auto value = name.ok() ? TakeJsonValue(&text) : name.status();
    if (!value.ok() || object.size() == kRecordFieldsMax ||
        (!value->is_string && !IsJsonWithin(value->text))) {
      return nullptr;
    }
    object[*name] = value->is_string
                        ? Json(std::move(value->text))
                        : Json::parse(value->text, nullptr, /*allow_exceptions=*/false);
  }
}

absl::StatusOr<StoredRecord> ParseRecordLine(std::string_view line) {
  Json json = ObjectOfLine(line);
  if (!json.is_object() || (json["kind"] != "put" && json["kind"] != "delete")) {
    return absl::DataLossError(R"(not an object of "kind" "put" or "delete")");
  }
  StoredRecord record;
  record.set_deleted(json["kind"] == "delete");
  auto key = TakeBytes(json, "key");
  RETURN_IF_ERROR(key.ok() && !record.deleted() ? TakeValues(json, &record) : key.status());
  record.set_key(*std::move(key));
  return record;
}

}  // namespace

RecordFileWriter::RecordFileWriter() : zstd_(ZSTD_createCCtx(), ZSTD_freeCCtx) {
  ZSTD_CCtx_setParameter(zstd_.get(), ZSTD_c_compressionLevel, kZstdLevel);
}

void RecordFileWriter::Add(const StoredRecord& record) {
  const size_t before = lines_.size();
  AppendRecordLine(record, &lines_);
  line_bytes_ += lines_.size() - before;
  ++records_;
  if (lines_.size() >= kCompressEveryBytes) {
    Compress(ZSTD_e_continue);
  }
}

void RecordFileWriter::Compress(ZSTD_EndDirective how) {
  ZSTD_inBuffer in{lines_.data(), lines_.size(), 0};
  for (size_t left = 1; in.pos < in.size || (how == ZSTD_e_end && left != 0);) {
    const size_t used = file_.size();
    file_.resize(used + ZSTD_CStreamOutSize());
    ZSTD_outBuffer out{file_.data(), file_.size(), used};
    left = ZSTD_compressStream2(zstd_.get(), &out, &in, how);
    QUORATE_CHECK(ZSTD_isError(left) == 0) << ZSTD_getErrorName(left);
    file_.resize(out.pos);
  }
  lines_.clear();
}

std::string RecordFileWriter::Take() {
  Compress(ZSTD_e_end);
  records_ = 0;
  line_bytes_ = 0;
  return std::exchange(file_, {});
}

absl::Status ReadRecordFile(std::string_view file, TakeRecord take) {
  const std::unique_ptr<ByteFilter> unpacker = UnpackerFor(file);
  if (unpacker == nullptr) {
    return absl::DataLossError("it is not compressed");
  }
  std::string lines;
  std::vector<char> buffer(kCompressEveryBytes);
  uint64_t number = 0;
  for (bool ended = false; !ended;) {
    std::span<char> room(buffer);
    const absl::StatusOr<bool> may_end = unpacker->Step(&file, &room);
    const size_t searched = lines.size();
    lines.append(buffer.data(), buffer.size() - room.size());
    ended = file.empty() && (!room.empty() || may_end.value_or(false));
    if (!may_end.ok() || lines.size() > kRecordLineBytesMax || (ended && !*may_end)) {
      return absl::DataLossError("it cannot be decompressed, or has too long a line");
    }
    size_t begin = 0;
    for (size_t end = lines.find('\n', searched); end != std::string::npos;
         begin = end + 1, end = lines.find('\n', begin)) {
      auto record = ParseRecordLine(std::string_view(lines).substr(begin, end - begin));
      ++number;
      if (!record.ok()) {
        return absl::DataLossError(
            fmt::format("line {}: {}", number, std::string(record.status().message())));
      }
      RETURN_IF_ERROR(take(*std::move(record)));
    }
    lines.erase(0, begin);
  }
  return lines.empty() ? absl::OkStatus() : absl::DataLossError("its last line has no end");
}

}  // namespace quorate::kvctl
