#include "tools/kvctl/backup/manifest.h"

#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "common/check.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "google/protobuf/util/json_util.h"
#include "proto/json_lines.h"
#include "tools/kvctl/backup/encryption.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

// A manifest of the largest size has about two million. Only the cursors of partitions that were
// not read yet take fewer than 12 bytes for each.
size_t ManifestValuesMax(size_t bytes) {
  return std::min<size_t>(2'500'000, 300'000 + (bytes / 12));
}

std::string JsonOfMessage(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  QUORATE_CHECK(google::protobuf::util::MessageToJsonString(message, &text, options).ok());
  return text + "\n";
}

// Protobuf also accepts text that is not JSON, whose depth the first check would misjudge.
bool ParseJsonMessage(const std::string& text, google::protobuf::Message* message) {
  return IsJsonWithin(text, ManifestValuesMax(text.size())) && Json::accept(text) &&
         google::protobuf::util::JsonStringToMessage(text, message).ok();
}

// Returns what is wrong, or an empty string.
std::string FaultOfManifest(const Manifest& manifest) {
  if (manifest.format() == 0 || manifest.format() > kBackupFormat) {
    return fmt::format("it has format {}, and this kvctl knows 1 to {}", manifest.format(),
                       kBackupFormat);
  }
  const auto outside = [](const std::string& name) {
    return fmt::format("it names {}, which cannot be a file of this backup", Printable(name));
  };
  if (!manifest.previous().empty() && !IsManifestName(manifest.previous())) {
    return outside(manifest.previous());
  }
  std::set<std::string_view> names;
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    for (const SavedFile& file : keyspace.files()) {
      if (!IsRecordsName(file.name())) {
        return outside(file.name());
      }
    }
    const uint32_t partitions = keyspace.policy().partitions();
    if (keyspace.name().empty() || !names.insert(keyspace.name()).second ||
        !IsRecordsName(RecordsName(keyspace.name(), "")) || !std::has_single_bit(partitions) ||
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

absl::StatusOr<std::string> ManifestText(Manifest manifest) {
  const bool is_encrypted = !manifest.recipients().empty();
  manifest.set_format(
      is_encrypted || !manifest.excluded().empty() || !MissingIn(manifest).empty() ? 2 : 1);
  if (!is_encrypted) {
    return JsonOfMessage(manifest);
  }
  for (SavedKeyspace& keyspace : *manifest.mutable_keyspaces()) {
    std::ranges::for_each(*keyspace.mutable_partitions(), &kv::v1::PartitionCursor::clear_next_key);
  }
  if (manifest.has_access()) {
    auto encrypted = Encrypt(JsonOfMessage(manifest.access()),
                             {manifest.recipients().begin(), manifest.recipients().end()});
    if (!encrypted.ok()) {
      return encrypted;
    }
    manifest.set_encrypted_access(*std::move(encrypted));
    manifest.clear_access();
  }
  return JsonOfMessage(manifest);
}

absl::StatusOr<Manifest> ParseManifest(const std::string& text) {
  Manifest manifest;
  const std::string fault =
      ParseJsonMessage(text, &manifest)
          ? FaultOfManifest(manifest)
          : "it is not a manifest that this kvctl can read; a later version may have written it";
  if (!fault.empty()) {
    return absl::DataLossError(fault);
  }
  return manifest;
}

absl::StatusOr<kv::v1::Access> SavedAccess(const Manifest& manifest, const std::string& identity) {
  if (manifest.has_access()) {
    return manifest.access();
  }
  if (manifest.encrypted_access().empty()) {
    return absl::NotFoundError("the snapshot has no users: it is not of the whole cluster");
  }
  const auto text = Decrypt(manifest.encrypted_access(), identity);
  if (kv::v1::Access access; text.ok() && ParseJsonMessage(*text, &access)) {
    return access;
  }
  return text.ok() ? absl::DataLossError("this kvctl cannot read the backup's users")
                   : text.status();
}

absl::StatusOr<Manifest> ReadManifest(FileStore& store, const std::string& backup,
                                      const std::string& name) {
  const std::string path = PathIn(backup, name);
  ASSIGN_OR_RETURN(const auto text, GetNamed(store, path));
  if (name != kProgressName && name != ManifestName(TimeInName(name), text)) {
    return DamagedFile(store, path,
                       "its SHA-256 is not the one in its name, so it was cut or altered");
  }
  auto manifest = ParseManifest(text);
  if (!manifest.ok()) {
    return DamagedFile(store, path, std::string(manifest.status().message()));
  }
  if (name != kProgressName && manifest->previous() >= name) {
    return DamagedFile(store, path, "it continues a later manifest");
  }
  return manifest;
}

absl::StatusOr<std::string> GetSavedFile(FileStore& store, const std::string& backup,
                                         const SavedFile& file) {
  const std::string path = PathIn(backup, file.name());
  auto bytes = GetNamed(store, path);
  if (!bytes.ok()) {
    return bytes.status();
  }
  if (bytes->size() != file.bytes() || Sha256Of(*bytes) != file.sha256()) {
    return DamagedFile(store, path,
                       bytes->size() == file.bytes()
                           ? "its SHA-256 differs from the manifest's, so it was altered"
                           : fmt::format("it has {} bytes, not {}", bytes->size(), file.bytes()));
  }
  return bytes;
}

absl::Status ReadSavedFile(FileStore& store, const std::string& backup, const SavedFile& file,
                           const std::string& identity, TakeRecord take) {
  auto bytes = GetSavedFile(store, backup, file);
  if (bytes.ok() && file.name().ends_with(kEncryptedSuffix)) {
    bytes = Decrypt(*bytes, identity);
  }
  if (!bytes.ok()) {
    return bytes.status();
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
  return DamagedFile(store, PathIn(backup, file.name()),
                     read.ok() ? fmt::format("it has {} records, not {}", records, file.records())
                               : std::string(read.message()));
}

bool HasKeysLeft(const SavedKeyspace& keyspace) {
  return !std::ranges::all_of(keyspace.partitions(), &kv::v1::PartitionCursor::keys_done);
}

absl::Time TimeOfCopy(const Manifest& manifest, const SavedKeyspace& keyspace) {
  return TimeOfText(HasSnapshots(keyspace) ? manifest.time() : keyspace.scanned_from());
}

bool Selects(const Manifest& manifest, std::string_view name) {
  return (manifest.names().empty() || std::ranges::count(manifest.names(), name) != 0) &&
         std::ranges::count(manifest.excluded(), name) == 0;
}

bool HaveSameSource(const Manifest& a, const Manifest& b) {
  return a.cluster_id() == b.cluster_id() && std::ranges::equal(a.names(), b.names()) &&
         std::ranges::equal(a.excluded(), b.excluded());
}

Missing MissingIn(const Manifest& manifest) {
  Missing missing{{"the users", manifest.users_failure()}};
  for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
    missing[keyspace.name()] = keyspace.failure();
  }
  std::erase_if(missing, [](const auto& each) { return each.second.empty(); });
  return missing;
}

void RemoveSaved(Manifest* manifest, absl::FunctionRef<bool(const SavedKeyspace&)> is_unwanted) {
  auto& keyspaces = *manifest->mutable_keyspaces();
  keyspaces.erase(std::ranges::remove_if(keyspaces, is_unwanted).begin(), keyspaces.end());
}

const SavedKeyspace* FindSaved(const Manifest& manifest, std::string_view name) {
  const auto found = std::ranges::find(manifest.keyspaces(), name, &SavedKeyspace::name);
  return found == manifest.keyspaces().end() ? nullptr : &*found;
}

}  // namespace quorate::kvctl
