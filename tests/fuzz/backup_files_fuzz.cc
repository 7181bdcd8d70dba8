// Any bytes are read or refused as a manifest and as records. What is read is written and read
// back.
#include <string>

#include "common/check.h"
#include "tools/kvctl/backup/manifest.h"

namespace quorate::kvctl {
namespace {

void TryRecords(std::string_view file) {
  RecordFileWriter writer;
  std::string read;
  const absl::Status status = ReadRecordFile(file, [&](const kv::v1::StoredRecord& record) {
    writer.Add(record);
    read += record.SerializeAsString();
    return absl::OkStatus();
  });
  QUORATE_CHECK(status.ok() || absl::IsDataLoss(status));
  std::string again;
  const absl::Status reread =
      ReadRecordFile(writer.Take(), [&](const kv::v1::StoredRecord& record) {
        again += record.SerializeAsString();
        return absl::OkStatus();
      });
  QUORATE_CHECK(reread.ok() && again == read);
}

void TryFiles(const std::string& bytes) {
  if (auto manifest = ParseManifest(bytes); manifest.ok()) {
    manifest->clear_recipients();  // so that no program is run
    QUORATE_CHECK(ParseManifest(ManifestText(*manifest).value()).ok());
  }
  TryRecords(bytes);
  std::string file(ZSTD_compressBound(bytes.size()), '\0');
  file.resize(ZSTD_compress(file.data(), file.size(), bytes.data(), bytes.size(), 1));
  TryRecords(file);
}

}  // namespace
}  // namespace quorate::kvctl

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  quorate::kvctl::TryFiles(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
