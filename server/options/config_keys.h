// Reads kvd's configuration file. This is a separate unit because the TOML parser compiles slowly.
#ifndef SERVER_OPTIONS_CONFIG_KEYS_H_
#define SERVER_OPTIONS_CONFIG_KEYS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// One key of the file. Numbers and booleans are converted to text.
struct ConfigKey {
  std::string name;
  std::vector<std::string> values;  // several from a list
  int line = 0;
};

// Parses a TOML file without sections. Errors name `source` and the line.
absl::StatusOr<std::vector<ConfigKey>> ReadConfigKeys(const std::string& config,
                                                      const std::string& source);

}  // namespace quorate

#endif  // SERVER_OPTIONS_CONFIG_KEYS_H_
