#include "tools/kvctl/backup/manifest.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/check.h"
#include "fmt/format.h"
#include "google/protobuf/util/json_util.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// Returns what is wrong, or an empty string.
std::string FaultOfManifest(const Manifest& manifest) {
  if (manifest.format() != kBackupFormat) {
    return fmt::format("it has format {}, and this kvctl knows {}", manifest.format(),
                       kBackupFormat);
  }
  const auto outside = [](const std::string& name) {
    return fmt::format("it names {}, which cannot be a file of this backup", Printable(name));
  };
  if (!manifest.previous().empty() && !IsManifestName(manifest.previous())) {
    return outside(manifest.previous());
  }
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    for (const SavedFile& file : keyspace.files()) {
      if (!IsRecordsName(file.name())) {
        return outside(file.name());
      }
    }
    const uint32_t partitions = keyspace.policy().partitions();
    if (!IsRecordsName(RecordsName(keyspace.name(), "")) || !std::has_single_bit(partitions) ||
        partitions != static_cast<uint32_t>(keyspace.partitions_size())) {
      return fmt::format("keyspace {} has a wrong name or number of partitions",
                         Printable(keyspace.name()));
    }
  }
  return "";
}

absl::StatusOr<std::string> GetNamed(FileStore& store, const std::string& path) {
  auto bytes = store.Get(path);
  return absl::IsNotFound(bytes.status()) ? DamagedFile(store, path, "it is missing")
                                          : std::move(bytes);
}

}  // namespace

absl::Status DamagedFile(const FileStore& store, const std::string& path, std::string_view why) {
  return absl::DataLossError(fmt::format("{} cannot be used: {}", store.Locate(path), why));
}

std::string ManifestText(const Manifest& manifest) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  QUORATE_CHECK(google::protobuf::util::MessageToJsonString(manifest, &text, options).ok());
  return text + "\n";
}

absl::StatusOr<Manifest> ReadManifest(FileStore& store, const std::string& backup,
                                      const std::string& name) {
  const std::string path = PathIn(backup, name);
  const auto text = GetNamed(store, path);
  if (!text.ok()) {
    return text.status();
  }
  Manifest manifest;
  const bool parsed = google::protobuf::util::JsonStringToMessage(*text, &manifest).ok();
  std::string fault = parsed ? FaultOfManifest(manifest) : "";
  if (fault.empty() && name != kProgressName && name != ManifestName(TimeInName(name), *text)) {
    fault = "its SHA-256 is not the one in its name, so it was cut or altered";
  } else if (!parsed) {
    fault = "it is not a manifest that this kvctl can read; a later version may have written it";
  } else if (fault.empty() && name != kProgressName && manifest.previous() >= name) {
    fault = "it continues a later manifest";
  }
  if (!fault.empty()) {
    return DamagedFile(store, path, fault);
  }
  return manifest;
}

absl::Status ReadSavedFile(FileStore& store, const std::string& backup, const SavedFile& file,
                           TakeRecord take) {
  const std::string path = PathIn(backup, file.name());
  const auto bytes = GetNamed(store, path);
  if (!bytes.ok()) {
    return bytes.status();
  }
  if (bytes->size() != file.bytes() || Sha256Of(*bytes) != file.sha256()) {
    return DamagedFile(store, path,
                       bytes->size() == file.bytes()
                           ? "its SHA-256 differs from the manifest's, so it was altered"
                           : fmt::format("it has {} bytes, not {}", bytes->size(), file.bytes()));
  }
  uint64_t records = 0;
  absl::Status taken;
  const absl::Status read = ReadRecordFile(*bytes, [&](kv::v1::StoredRecord record) {
    ++records;
    return taken = take(std::move(record));
  });
  if (!taken.ok() || (read.ok() && records == file.records())) {
    return taken;
  }
  return DamagedFile(store, path,
                     read.ok() ? fmt::format("it has {} records, not {}", records, file.records())
                               : std::string(read.message()));
}

const SavedKeyspace* FindSaved(const Manifest& manifest, std::string_view name) {
  const auto found = std::ranges::find(manifest.keyspaces(), name, &SavedKeyspace::name);
  return found == manifest.keyspaces().end() ? nullptr : &*found;
}

}  // namespace quorate::kvctl
