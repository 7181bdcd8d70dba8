#include "tools/kvctl/import/import_input.h"

#include <xxhash.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "quorate/options.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

uint64_t DuplicateKeys::Note(const std::string& key, uint64_t line) {
  const XXH128_hash_t hash = XXH3_128bits(key.data(), key.size());
  const auto [entry, is_new] = lines_.try_emplace(Hash(hash.low64, hash.high64), line);
  return is_new ? 0 : entry->second;
}

absl::Status ImportInput::Open() {
  ASSIGN_OR_RETURN(decoded_, DecodedText(file_, form_.encoding));
  TextStream* const text = &text_.emplace(decoded_.get());
  std::string format = form_.format;
  bool is_json = format == "json" || format == "map" || format == "etcd" || format == "consul";
  if (format.empty() && form_.delimiter.empty() && !form_.has_head) {
    size_t first = 0;
    while (text->Has(first + 1) && std::isspace(static_cast<uint8_t>(text->held()[first])) != 0) {
      ++first;
    }
    is_json = !text->Has(first + 1) || text->held()[first] == '{' || text->held()[first] == '[';
    format = !is_json && form_.is_named_env ? "env" : "";
  }
  is_table_ = !is_json && format != "redis" && format != "env";
  reader_ = is_json             ? JsonRecordReader(text, form_)
            : format == "env"   ? EnvRecordReader(text, form_)
            : format == "redis" ? RedisRecordReader(text)
                                : TableRecordReader(text, form_);
  return absl::OkStatus();
}

absl::StatusOr<std::optional<Record>> ImportInput::Next() {
  RETURN_IF_ERROR(reader_ == nullptr ? Open() : absl::OkStatus());
  auto record = reader_->Next();
  // Check this first: a row that a read error cut short looks complete.
  absl::Status status = text_->status();
  status.Update(record.ok() && record->has_value() ? Complete(&**record) : record.status());
  if (!status.ok()) {
    return absl::Status(status.code(),
                        fmt::format("line {}: {}", line(), std::string(status.message())));
  }
  return record;
}

absl::Status ImportInput::Complete(Record* record) {
  // An empty key is a mistake in the file, with a prefix too.
  if (!form_.prefix.empty() && !record->key.empty()) {
    record->key.insert(0, form_.prefix);
  }
  return Validate(*record);
}

absl::Status ImportInput::Validate(const Record& record) {
  if (record.key.empty() || record.key.size() > client::kKeyBytesMax) {
    return absl::InvalidArgumentError(fmt::format("the key has {} bytes; 1 to {} are allowed",
                                                  record.key.size(), client::kKeyBytesMax));
  }
  size_t bytes = record.value.size();
  for (const std::string& sibling : record.siblings) {
    bytes = std::max(bytes, sibling.size());
  }
  if (bytes > value_bytes_max_) {
    return absl::InvalidArgumentError(fmt::format(
        "the value of key {} has {} bytes; {} more than {}", Printable(record.key), bytes,
        value_bytes_max_ < client::kValueBytesMax ? "the keyspace's --value-bytes-max allows no"
                                                  : "no keyspace takes",
        value_bytes_max_));
  }
  if (const uint64_t earlier = keys_.Note(record.key, line()); earlier != 0) {
    return absl::AlreadyExistsError(
        fmt::format("key {} was given on line {} already", Printable(record.key), earlier));
  }
  value_bytes_most_ = std::max(value_bytes_most_, bytes);
  return absl::OkStatus();
}

std::vector<std::string> ImportInput::left_out() const {
  auto notes = reader_ == nullptr ? std::vector<std::string>() : reader_->left_out();
  if (reader_ != nullptr && !is_table_ && form_.cell_encoding != Encoding::kText) {
    notes.emplace_back("--hex and --base64 decode only tables, so they change nothing here");
  }
  return notes;
}

}  // namespace quorate::kvctl
