// What kvctl reads and writes keys and values as: any text is read or refused; what is written is
// read back, byte for byte.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "raft/check.h"
#include "tools/kvctl/import/import_input.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

class BytesSource final : public ByteSource {
 public:
  explicit BytesSource(std::string_view all) : rest_(all) {}
  absl::StatusOr<bool> ReadMore(std::string* bytes) override {
    bytes->append(rest_);
    return !std::exchange(rest_, "").empty();
  }

 private:
  std::string_view rest_;
};

// The last one before the end, or before a mistake.
std::optional<Record> LastRecord(std::string_view text, const InputFormat& form = {}) {
  BytesSource source(text);
  ImportInput input(&source, form, size_t{1} << 20);
  std::optional<Record> last;
  for (auto next = input.Next(); next.ok() && next->has_value(); next = input.Next()) {
    last = *std::move(next);
  }
  return last;
}

void ExpectReadBack(const Record& record) {
  for (const std::string& text :
       {RecordLine(record), std::string(kRecordCsvHead) + RecordCsvLine(record)}) {
    const auto again = LastRecord(text);
    QUORATE_CHECK(again && again->key == record.key && again->value == record.value);
  }
}

void TryText(std::string_view text) {
  if (const auto bytes = FromHex(text); bytes.ok()) {
    QUORATE_CHECK(ToHex(*bytes).size() == text.size());
  }
  if (const auto bytes = FromBase64(text); bytes.ok()) {
    QUORATE_CHECK(ToBase64(*bytes) == text);
  }
  for (const InputFormat& form :
       {InputFormat(), InputFormat{.format = "map"}, InputFormat{.format = "redis"},
        InputFormat{.key_column = "a"}, InputFormat{.has_head = false}}) {
    if (const auto record = LastRecord(text, form)) {
      ExpectReadBack(*record);
    }
  }
}

void TryBytes(std::string_view bytes) {
  QUORATE_CHECK(*FromHex(ToHex(bytes)) == bytes);
  QUORATE_CHECK(*FromBase64(ToBase64(bytes)) == bytes);
  QUORATE_CHECK(IsUtf8(Printable(bytes)));
  const size_t half = std::min<size_t>(bytes.size() / 2, 4096);
  if (half > 0) {
    ExpectReadBack(
        {.key = std::string(bytes.substr(0, half)), .value = std::string(bytes.substr(half))});
  }
}

}  // namespace
}  // namespace quorate::kvctl

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  quorate::kvctl::TryText(bytes);
  quorate::kvctl::TryBytes(bytes);
  return 0;
}
