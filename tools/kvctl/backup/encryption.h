// Encrypts backups with the program `age`. Main thread only.
#ifndef TOOLS_KVCTL_BACKUP_ENCRYPTION_H_
#define TOOLS_KVCTL_BACKUP_ENCRYPTION_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

[[nodiscard]] bool HasSecretKey(const std::string& text);

// Takes public keys, and files with one on each line. Returns the keys, sorted, once `age` has
// accepted them. Errors are INVALID_ARGUMENT, and quote no secret key.
absl::StatusOr<std::vector<std::string>> RecipientsOf(const std::vector<std::string>& typed);

// Without recipients, it returns `bytes` as they are.
absl::StatusOr<std::string> Encrypt(std::string bytes, const std::vector<std::string>& recipients);

// `identity` is the text of a file of secret keys. Fails with UNAUTHENTICATED if none fits.
absl::StatusOr<std::string> Decrypt(std::string_view bytes, const std::string& identity);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_ENCRYPTION_H_
