#include "tools/kvctl/backup/record_file.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::kvctl {
namespace {

using kv::v1::StoredRecord;

absl::StatusOr<std::vector<std::string>> RecordsIn(std::string_view file) {
  std::vector<std::string> records;
  const absl::Status status = ReadRecordFile(file, [&](const StoredRecord& record) {
    records.push_back(record.SerializeAsString());
    return absl::OkStatus();
  });
  return status.ok() ? absl::StatusOr<decltype(records)>(records) : status;
}

std::string Compressed(const std::string& text) {
  std::string file(ZSTD_compressBound(text.size()), '\0');
  file.resize(ZSTD_compress(file.data(), file.size(), text.data(), text.size(), 1));
  return file;
}

TEST(RecordFileTest, KeepsAnyBytes) {
  std::vector<std::string> texts{"", "plain", "\"quoted\" \\ \n\r\t", "Grüße",
                                 std::string(1 << 20, 'x')};
  for (int byte = 0; byte < 256; ++byte) {
    texts.emplace_back(1, static_cast<char>(byte));
  }
  RecordFileWriter writer;
  std::vector<std::string> written;
  for (const std::string& text : texts) {
    StoredRecord record;
    record.set_key("k" + text.substr(0, 100));
    record.set_deleted(true);
    writer.Add(record);
    written.push_back(record.SerializeAsString());
    record.set_deleted(false);
    record.set_value(text);
    record.add_siblings(text);
    record.add_siblings("other");
    record.set_version(std::string(16, '\xfe'));
    record.set_expiry_us(uint64_t{1} << 50);
    record.set_ttl_ms(7);
    writer.Add(record);
    written.push_back(record.SerializeAsString());
  }
  const std::string file = writer.Take();
  EXPECT_TRUE(RecordsIn(file).value() == written);
  EXPECT_TRUE(absl::IsDataLoss(RecordsIn(file.substr(0, file.size() - 1)).status()));
}

TEST(RecordFileTest, RefusesWhatItDidNotWrite) {
  const std::string put = R"({"kind":"put","key":"k","value":"v")";
  ASSERT_TRUE(RecordsIn(Compressed(put + R"(,"version":"00"})"
                                         "\n"))
                  .ok());
  for (const std::string& line : std::vector<std::string>{
           "[]", "{", R"({"kind":"delete","key":"k"}})", R"({"kind":"move","key":"k"})",
           R"({"kind":"delete"})", put + "}", put + R"(,"version":"0g"})",
           put + R"(,"version":"00","ttl_ms":-1})", put + R"(,"version":"00","siblings":[1]})",
           put + R"(,"version":"00","new":1})",
           put + R"(,"siblings":)" + std::string(500'000, '[') + std::string(500'000, ']') +
               R"(,"version":"00"})",
           std::string(size_t{41} << 20, ' ')}) {
    EXPECT_TRUE(absl::IsDataLoss(RecordsIn(Compressed(line + "\n")).status()))
        << line.substr(0, 80);
  }
  EXPECT_FALSE(RecordsIn(Compressed(put + R"(,"version":"00"})")).ok());
  EXPECT_FALSE(RecordsIn(put).ok());
}

}  // namespace

}  // namespace quorate::kvctl
