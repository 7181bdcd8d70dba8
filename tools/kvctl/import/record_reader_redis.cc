// RecordReader: what redis-cli --csv prints. That is no CSV: its strings are escaped as in C.
#include <utility>

#include "common/status_macros.h"
#include "tools/kvctl/import/record_reader.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

class RedisReader final : public RecordReader {
 public:
  explicit RedisReader(TextStream* text) : RecordReader(text) {
    left_out_.emplace_back("Redis does not print when keys expire: they get the keyspace's ttl");
  }

  absl::StatusOr<std::optional<Record>> Next() override {
    if (text_->SkipSpace() < 0 && !is_amid_line_) {
      return std::nullopt;
    }
    line_ = text_->line();
    auto key = TakeCell();
    if (key.ok() && !is_amid_line_) {
      return absl::InvalidArgumentError(
          "its last key has no value: keys and values must alternate, as HGETALL prints them");
    }
    ASSIGN_OR_RETURN(auto value, key.ok() ? TakeCell() : key.status());
    return Record{.key = *std::move(key), .value = std::move(value)};
  }

 private:
  // With the comma behind it.
  absl::StatusOr<std::string> TakeCell() {
    auto cell = text_->Peek() == '"' ? TakeString() : TakeNumber();
    const int next = text_->Peek();
    is_amid_line_ = next == ',';
    if (cell.ok() && next >= 0 && next != ',' && next != '\n' && next != '\r') {
      return Malformed();
    }
    text_->Take(is_amid_line_ ? 1 : 0);
    return cell;
  }

  absl::StatusOr<std::string> TakeNumber() {
    std::string word;
    for (int next = text_->Peek(); next > ' ' && next != ',' && word.size() < kWordBytesMax;
         next = text_->Peek()) {
      word += text_->Take(1);
    }
    if (word == "NULL" || word == "NIL" || word == "ERROR") {
      return absl::InvalidArgumentError("Redis answered " + word +
                                        " in the place of a key or value");
    }
    if (word.empty() || word.find_first_not_of("0123456789+-.e") != std::string::npos) {
      return Malformed();
    }
    return word;
  }

  absl::StatusOr<std::string> TakeString() {
    constexpr std::string_view kEscapes = "\"\\nrtab";
    constexpr std::string_view kEscaped = "\"\\\n\r\t\a\b";
    std::string bytes;
    for (size_t at = 1; text_->Has(at + 1); ++at) {
      const char byte = text_->held()[at];
      if (byte == '"') {
        text_->Take(at + 1);
        return bytes;
      }
      if (byte != '\\') {
        bytes += byte;
        continue;
      }
      const char escape = text_->Has(++at + 1) ? text_->held()[at] : '\0';
      if (const size_t index = kEscapes.find(escape); index != std::string_view::npos) {
        bytes += kEscaped[index];
        continue;
      }
      const auto decoded = escape == 'x' && text_->Has(at + 3)
                               ? FromHex(text_->held().substr(at + 1, 2))
                               : Malformed();
      if (!decoded.ok()) {
        break;
      }
      bytes += *decoded;
      at += 2;
    }
    return Malformed();
  }

  static absl::Status Malformed() {
    return absl::InvalidArgumentError(R"(not as redis-cli --csv prints it: "key","value",…)");
  }

  static constexpr size_t kWordBytesMax = 64;

  bool is_amid_line_ = false;
};

}  // namespace

std::unique_ptr<RecordReader> RedisRecordReader(TextStream* text) {
  return std::make_unique<RedisReader>(text);
}

}  // namespace quorate::kvctl
