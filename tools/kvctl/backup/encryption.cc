#include "tools/kvctl/backup/encryption.h"

#include <unistd.h>

#include <set>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_store.h"
#include "tools/kvctl/process/filter_program.h"

namespace quorate::kvctl {
namespace {

bool IsPublicKey(const std::string& text) {
  return (text.starts_with("age1") && text.find_first_of("./") == std::string::npos) ||
         text.starts_with("ssh-ed25519 ") || text.starts_with("ssh-rsa ");
}

absl::StatusOr<std::string> RunAge(const std::vector<std::string>& command, std::string_view input,
                                   int inherited = -1) {
  auto output = RunFilter(command, input, FileStore::kFileBytesMax, inherited);
  if (absl::IsInvalidArgument(output.status())) {
    return absl::InvalidArgumentError(std::string(output.status().message()) +
                                      "; encrypted backups need the package age");
  }
  return output;
}

}  // namespace

bool HasSecretKey(const std::string& text) {
  return absl::StrContains(text, "AGE-SECRET-KEY-") || absl::StrContains(text, "PRIVATE KEY");
}

absl::StatusOr<std::vector<std::string>> RecipientsOf(const std::vector<std::string>& typed) {
  std::set<std::string> keys;
  for (const std::string& word : typed) {
    const auto text = IsPublicKey(word) || HasSecretKey(word) ? word : ReadSmallFile(word);
    if (!text.ok() || HasSecretKey(*text)) {
      return absl::InvalidArgumentError(
          text.ok() ? "that is a secret key; `age-keygen -y` prints its public key"
                    : text.status().message());
    }
    std::istringstream lines(std::string(absl::StripPrefix(*text, "\xEF\xBB\xBF")));
    bool has_key = false;
    for (std::string line; std::getline(lines, line);) {
      absl::StripAsciiWhitespace(&line);
      if (!line.empty() && !line.starts_with('#')) {
        has_key = IsPublicKey(line);
        keys.insert(line);
        if (!has_key) {
          break;
        }
      }
    }
    if (!has_key) {
      return absl::InvalidArgumentError(
          fmt::format("{} must have one public key, such as age1…, on each line", word));
    }
  }
  std::vector<std::string> recipients(keys.begin(), keys.end());
  if (const auto tried = Encrypt("", recipients); !tried.ok()) {
    return absl::InvalidArgumentError(tried.status().message());
  }
  return recipients;
}

absl::StatusOr<std::string> Encrypt(std::string bytes, const std::vector<std::string>& recipients) {
  if (recipients.empty()) {
    return bytes;
  }
  std::vector<std::string> command{"age", "--encrypt"};
  for (const std::string& recipient : recipients) {
    command.push_back("--recipient=" + recipient);
  }
  return RunAge(command, bytes);
}

absl::StatusOr<std::string> Decrypt(std::string_view bytes, const std::string& identity) {
  if (identity.empty()) {
    return absl::InvalidArgumentError(
        "the backup is encrypted: name the file of its secret key with --identity");
  }
  const int file = MemoryFileWith(identity);
  auto plain =
      RunAge({"age", "--decrypt", fmt::format("--identity=/dev/fd/{}", file)}, bytes, file);
  close(file);
  if (absl::IsFailedPrecondition(plain.status())) {
    return absl::UnauthenticatedError(fmt::format("that key does not decrypt the backup: {}",
                                                  std::string(plain.status().message())));
  }
  return plain;
}

}  // namespace quorate::kvctl
