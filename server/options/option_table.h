// Every option of kvd: its name, its help, and how its text becomes a value.
#ifndef SERVER_OPTIONS_OPTION_TABLE_H_
#define SERVER_OPTIONS_OPTION_TABLE_H_

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/tls/tls_settings.h"
#include "raft/types.h"
#include "server/options/option_values.h"
#include "server/runtime/log.h"
#include "server/runtime/runtime.h"

namespace quorate {

// See OptionSpecs() or `kvd --help` for each field's meaning, default and unit.
struct KvdOptions {
  std::string data_dir;
  std::string listen = "127.0.0.1:7400";
  std::string http = "127.0.0.1:7401";
  std::string http_data;  // empty: off
  std::string resp;       // empty: off
  std::string resp_keyspace = "redis";
  bool resp_redirects = false;
  std::string peer_listen = "127.0.0.1:7402";
  std::string advertise;       // never empty after parsing
  std::string advertise_peer;  // never empty after parsing
  // The advertised HTTP address: --http, with a wildcard host replaced by that of --advertise.
  std::string advertise_http;
  std::string advertise_resp;  // derived likewise unless it is given; empty without --resp
  std::map<NodeId, std::string> peer_addresses;
  std::vector<std::string> join;
  std::string zone;
  uint32_t weight = 1;
  uint64_t ballast_bytes_max = uint64_t{1} << 30;
  // Unset, these follow the machine (node_size.h).
  std::optional<size_t> cores;
  std::optional<size_t> cache_bytes;
  std::optional<size_t> workers;
  std::optional<size_t> grpc_threads;
  std::optional<size_t> memory_limit_bytes;
  size_t readers = 64;
  uint32_t default_replicas = 0;  // as NodeOptions::default_replicas
  uint64_t log_keep_bytes = uint64_t{16} << 20;
  Duration log_age_max = std::chrono::minutes(10);
  uint64_t log_bytes_max = uint64_t{1} << 30;
  uint64_t snapshot_bytes_per_second = uint64_t{64} << 20;
  size_t snapshots_max = 4;
  size_t connections_max = 10'000;
  Duration slow_reader_timeout = std::chrono::seconds(30);
  LogLevel log_level = LogLevel::kInfo;
  std::string log_file;
  uint32_t slow_request_ms = 500;
  std::string audit_dir;  // empty: in data_dir
  std::vector<uid_t> allowed_accounts;
  bool insecure = false;
  // Clients must authenticate, because a port is exposed beyond loopback without --insecure.
  bool requires_auth = false;
  std::optional<TlsMode> tls;  // never unset after parsing
  TlsPaths tls_paths;

  struct Typed {
    std::string where;  // the flag, the variable, or file, line and key
    std::vector<std::string> values;
  };
  // The raw input that the fields above were parsed from, by option name.
  std::map<std::string, Typed> typed;
};

struct OptionSpec {
  std::string name;      // without dashes; the key in the configuration file
  std::string value;     // the argument's placeholder; empty for a switch
  std::string standard;  // the default as shown in --help; may be empty
  std::string help;
  std::function<Problem(const std::string& value, KvdOptions* options)> set;
  bool repeatable = false;
};

// Returns the options in the order of --help.
const std::vector<OptionSpec>& OptionSpecs();
// Returns null if there is no such option.
const OptionSpec* FindOption(const std::string& name);

}  // namespace quorate

#endif  // SERVER_OPTIONS_OPTION_TABLE_H_
