#include "server/runtime/volume.h"

#include <rocksdb/env.h>
#include <sys/statvfs.h>

namespace quorate {

VolumeSpace SpaceOfVolume(const rocksdb::Env* env, const std::string& folder) {
  if (env != nullptr && env != rocksdb::Env::Default()) {
    const auto* const volumes = dynamic_cast<const SizedVolumes*>(env);
    return volumes == nullptr ? VolumeSpace() : volumes->SpaceAt(folder);
  }
  struct statvfs told{};
  if (statvfs(folder.c_str(), &told) != 0 || told.f_bfree > told.f_blocks) {
    return {};
  }
  return {.total_bytes = (told.f_blocks - told.f_bfree + told.f_bavail) * told.f_frsize,
          .free_bytes = told.f_bavail * told.f_frsize};
}

}  // namespace quorate
