#include "tools/kvctl/import/import_checkpoint.h"

#include <xxhash.h>

#include <filesystem>
#include <fstream>
#include <system_error>

#include "fmt/format.h"
#include "tools/kvctl/cli/config_file.h"

namespace quorate::kvctl {

void Checkpoint::Add(const Record& record) {
  const auto add = [this](const std::string& bytes) {
    sum = XXH3_64bits_withSeed(bytes.data(), bytes.size(), sum);
  };
  ++records;
  add(record.key);
  add(record.value);
  add(record.ttl ? fmt::to_string(record.ttl->count()) : "");
  for (const std::string& sibling : record.siblings) {
    add(sibling);
  }
}

std::string CheckpointPath(const std::string& cluster_id, uint64_t keyspace_id,
                           const std::string& file) {
  std::error_code error;
  const std::string whole =
      file == "-" ? file : std::filesystem::absolute(file, error).lexically_normal().string();
  return StatePath(fmt::format("import-{}-{}-{:016x}", cluster_id, keyspace_id,
                               XXH3_64bits(whole.data(), whole.size())));
}

std::optional<Checkpoint> LoadCheckpoint(const std::string& path) {
  Checkpoint mark;
  std::ifstream file(path);
  if (!(file >> mark.records >> mark.sum)) {
    return std::nullopt;
  }
  file >> mark.if_absent;  // checkpoints up to 0.2.0 end before it
  return mark;
}

absl::Status SaveCheckpoint(const std::string& path, const Checkpoint& mark) {
  return path.empty()
             ? absl::NotFoundError("there is no home directory")
             : WriteAtomically(fmt::format("{} {} {:d}\n", mark.records, mark.sum, mark.if_absent),
                               path);
}

}  // namespace quorate::kvctl
