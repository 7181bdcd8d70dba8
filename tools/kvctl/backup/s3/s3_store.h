#ifndef TOOLS_KVCTL_BACKUP_S3_S3_STORE_H_
#define TOOLS_KVCTL_BACKUP_S3_S3_STORE_H_

#include <functional>
#include <memory>
#include <string>

#include "tools/kvctl/backup/file_store.h"
#include "tools/kvctl/backup/s3/s3_settings.h"

namespace quorate::kvctl {

// Returns a store in an S3 bucket. It retries lost connections and server errors for about half a
// minute, telling `on_retry` why. Wrong keys give PERMISSION_DENIED.
absl::StatusOr<std::unique_ptr<FileStore>> OpenS3(S3Settings settings,
                                                  std::function<void(const std::string&)> on_retry);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_S3_STORE_H_
