#include "server/options/option_table.h"

#include <fmt/format.h>
#include <pwd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>

#include "common/address.h"
#include "common/text_parsing.h"

namespace quorate {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kBytesMax = 1024 * kGiB;

Problem AddJoin(const std::string& value, KvdOptions* options) {
  for (const std::string& address : SplitList(value)) {
    if (Problem problem = SetAddress(address, &options->join.emplace_back()); !problem.empty()) {
      return problem;
    }
  }
  return options->join.empty() ? "it names no address" : "";
}

Problem AddPeerAddress(const std::string& value, KvdOptions* options) {
  const size_t equals = value.find('=');
  uint64_t id = 0;
  if (equals == std::string::npos ||
      !SetNumber<uint64_t>(value.substr(0, equals), 1, UINT64_MAX, &id).empty()) {
    return fmt::format("'{}' is not ID=HOST:PORT, such as 2=10.0.0.2:7402", value);
  }
  return SetAddress(value.substr(equals + 1), &options->peer_addresses[NodeId(id)]);
}

Problem AddAccount(const std::string& value, KvdOptions* options) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 16384> texts{};
  getpwnam_r(value.c_str(), &entry, texts.data(), texts.size(), &found);
  if (found == nullptr && !SetNumber<uid_t>(value, 0, UINT32_MAX - 1, &entry.pw_uid).empty()) {
    return fmt::format("'{}' is neither an account of this machine nor a user id", value);
  }
  options->allowed_accounts.push_back(entry.pw_uid);
  return "";
}

Problem SetResp(const std::string& value, KvdOptions* options) {
  const size_t equals = value.find('=');
  if (equals != std::string::npos) {
    options->resp_keyspace = value.substr(equals + 1);
  }
  const bool clean = std::ranges::all_of(options->resp_keyspace, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
  if (!clean || options->resp_keyspace.empty()) {
    return fmt::format("'{}' is not HOST:PORT=KEYSPACE, such as 127.0.0.1:6379=cache", value);
  }
  return value == "off" ? Problem() : SetAddress(value.substr(0, equals), &options->resp);
}

Problem SetZone(const std::string& value, KvdOptions* options) {
  const bool clean = std::all_of(value.begin(), value.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.' || c == '/';
  });
  if (!clean || value.size() > 128) {
    return fmt::format(
        "'{}' is not a zone: letters, digits and -_. with / between the levels, at "
        "most 128, such as eu-west/a",
        value);
  }
  options->zone = value;
  return "";
}

Problem SetTlsMode(const std::string& value, KvdOptions* options) {
  const auto* const found = std::find(kTlsModeNames.begin(), kTlsModeNames.end(), value);
  if (found == kTlsModeNames.end()) {
    return fmt::format("'{}' is not off, allow, prefer or require", value);
  }
  options->tls = static_cast<TlsMode>(found - kTlsModeNames.begin());
  return "";
}

std::vector<OptionSpec> AddressOptions() {
  return {
      {"listen", "HOST:PORT", "127.0.0.1:7400", "Address to listen on for gRPC clients.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->listen); }},
      {"http", "HOST:PORT", "127.0.0.1:7401", "Address for /healthz, /readyz and /metrics.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->http); }},
      {"http-data", "HOST:PORT", "off", "Address to listen on for the HTTP key-value API.",
       [](const auto& value, auto* options) {
         return value == "off" ? Problem() : SetAddress(value, &options->http_data);
       }},
      {"resp", "HOST:PORT[=KEYSPACE]", "off",
       "Address to listen on for Redis clients, and their keyspace if it is not `redis`.", SetResp},
      {"resp-redirects", "", "",
       "In redis-cluster keyspaces, answer MOVED instead of forwarding a command to its leader. "
       "Give all nodes the same.",
       [](const auto&, auto* options) {
         options->resp_redirects = true;
         return Problem();
       }},
      {"peer-listen", "HOST:PORT", "127.0.0.1:7402", "Address to listen on for other nodes.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->peer_listen); }},
      {"advertise", "HOST:PORT", "as --listen", "Address to advertise to clients.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->advertise); }},
      {"advertise-peer", "HOST:PORT", "as --peer-listen", "Address to advertise to other nodes.",
       [](const auto& value, auto* options) {
         return SetAddress(value, &options->advertise_peer);
       }},
      {"advertise-resp", "HOST:PORT", "as --resp",
       "Address to advertise to Redis Cluster and Sentinel clients. A wildcard in --resp becomes "
       "the host of --advertise.",
       [](const auto& value, auto* options) {
         return SetAddress(value, &options->advertise_resp);
       }},
      {"join", "HOST:PORT,…", "",
       "Peer addresses of seed nodes, used to find the cluster. May include this node.", AddJoin},
      {"peer-address", "ID=HOST:PORT", "",
       "Override the peer address that node ID advertises, for tests or NAT. May be repeated.",
       AddPeerAddress, true},
      {"allow-account", "NAME", "only kvd's own and root",
       "Also serve this local account, or user id, without a token or certificate. It can then "
       "read and write everything until `kvctl auth enable`. May be repeated.",
       AddAccount, true},
      {"insecure", "", "",
       "Serve every local account, and other machines, without authentication: until `kvctl auth "
       "enable`, anyone who can connect can read and write everything. Without this flag, "
       "addresses beyond loopback need --tls require, and clients must authenticate.",
       [](const auto&, auto* options) {
         options->insecure = true;
         return Problem();
       }},
  };
}

std::vector<OptionSpec> TlsOptions() {
  const auto file = [](std::string TlsPaths::* path) {
    return [path](const std::string& value, KvdOptions* options) {
      options->tls_paths.*path = value;
      return Problem();
    };
  };
  return {
      {"tls", "MODE", "require if TLS files are given, else off",
       "off, allow, prefer or require. Both allow and prefer accept TLS and plaintext; allow dials "
       "other nodes in plaintext, prefer with TLS. To enable TLS on a live cluster, roll out the "
       "modes in this order.",
       SetTlsMode},
      {"tls-ca", "FILE", "", "Trusted CA certificates, in PEM format.", file(&TlsPaths::ca)},
      {"tls-cert", "FILE", "",
       "This node's certificate, from `kvctl cert node`. All three TLS files are reloaded within a "
       "second of a change.",
       file(&TlsPaths::cert)},
      {"tls-key", "FILE", "", "Private key for --tls-cert.", file(&TlsPaths::key)},
      {"audit-dir", "DIR", "audit in the data directory",
       "Directory for the audit logs admin.jsonl, refused.jsonl and data.jsonl. Each is rotated at "
       "32 MiB, and four old files are kept.",
       [](const auto& value, auto* options) {
         options->audit_dir = value;
         return Problem();
       }},
  };
}

std::vector<OptionSpec> OtherOptions() {
  return {
      {"zone", "PATH", "none",
       "This node's failure domain, such as eu-west/a. Replicas are spread across zones.", SetZone},
      {"weight", "N", "1", "Share of the data relative to other nodes, 1 to 1000.",
       [](const auto& value, auto* options) {
         return SetNumber<uint32_t>(value, 1, 1000, &options->weight);
       }},
      {"log-level", "LEVEL", "info", "Minimum level to log: debug, info, warning or error.",
       [](const auto& value, auto* options) {
         return ParseLogLevel(value, &options->log_level)
                    ? Problem()
                    : fmt::format("'{}' is not debug, info, warning or error", value);
       }},
      {"slow-request-ms", "N", "500",
       "Log requests that take at least this long, with a timing breakdown. 0 turns this off.",
       [](const auto& value, auto* options) {
         const auto typed = ParseMilliseconds(value);
         return SetNumber<uint32_t>(typed ? fmt::format("{}", *typed) : value, 0, 3'600'000,
                                    &options->slow_request_ms);
       }},
      {"log-file", "FILE", "standard error",
       "Log to this file. It is rotated at 64 MiB, and four old files are kept. SIGHUP reopens it.",
       [](const auto& value, auto* options) {
         options->log_file = value;
         return Problem();
       }},
  };
}

std::vector<OptionSpec> SizeOptions() {
  return {
      {"cores", "N", "those of the machine or cgroup",
       "Number of cores that the defaults for threads assume, 1 to 4096. Set it on a shared "
       "machine.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 4096, &options->cores.emplace());
       }},
      {"cache-bytes", "SIZE", "about a fifth of the memory limit",
       "Size of the block cache for reads.",
       [](const auto& value, auto* options) {
         return SetBytes(value, 0, kBytesMax, &options->cache_bytes.emplace());
       }},
      {"workers", "N", "a third of the cores, at most 16",
       "Number of event loops that run partitions, 1 to 64. Each has a thread that applies writes.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->workers.emplace());
       }},
      {"grpc-threads", "N", "a quarter of the cores, at most 16",
       "Number of gRPC network threads, 1 to 64.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->grpc_threads.emplace());
       }},
      {"readers", "N", "64",
       "Maximum number of reads that wait for the disk at once, 1 to 1024. Match it to the disk's "
       "queue depth. Their threads start on demand.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 1024, &options->readers);
       }},
  };
}

std::vector<OptionSpec> ReplicationOptions() {
  return {
      {"default-replicas", "N", "3",
       "Replicas of a keyspace that is created without a number: 1, 3, 5 or 7. Give all nodes the "
       "same.",
       [](const auto& value, auto* options) {
         const bool fits = SetNumber<uint32_t>(value, 1, 7, &options->default_replicas).empty();
         return fits && options->default_replicas % 2 == 1
                    ? Problem()
                    : fmt::format("'{}' is not 1, 3, 5 or 7", value);
       }},
      {"log-keep-bytes", "SIZE", "16MiB",
       "Truncate each partition's Raft log to about this size once its entries are applied. A "
       "longer log lets lagging nodes catch up without a snapshot. 1MiB to 256GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, 256 * kGiB, &options->log_keep_bytes);
       }},
      {"log-age-max", "TIME", "10m", "Also truncate applied Raft log entries older than this.",
       [](const auto& value, auto* options) {
         return SetDuration(value, std::chrono::seconds(1), &options->log_age_max);
       }},
      {"log-bytes-max", "SIZE", "1GiB",
       "Reject writes to a partition whose Raft log exceeds this size. Up to half of it is kept "
       "for a live follower that lags. At least four times log-keep-bytes, at most 1024GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, kBytesMax, &options->log_bytes_max);
       }},
      {"snapshot-bytes-per-second", "SIZE", "64MiB",
       "Rate limit for all outgoing snapshots together, and for all incoming copies of quorum "
       "partitions. It paces moves, repair and repartitioning. 1MiB to 64GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, 64 * kGiB, &options->snapshot_bytes_per_second);
       }},
      {"snapshots-max", "N", "4",
       "Maximum number of concurrent snapshots in each direction. 1 to 64.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->snapshots_max);
       }},
  };
}

std::vector<OptionSpec> LimitOptions() {
  return {
      {"memory-limit-bytes", "SIZE", "70 % of machine or cgroup memory",
       "Memory limit of the process. Requests are rejected near the limit. 0 means no limit.",
       [](const auto& value, auto* options) {
         return SetBytes(value, 0, kBytesMax, &options->memory_limit_bytes.emplace());
       }},
      {"ballast-bytes-max", "SIZE", "1GiB",
       "Hold 1 to 3 % of the disk in reserve, up to this size, in case another program fills it. 0 "
       "holds none.",
       [](const auto& value, auto* options) {
         return SetBytes(value, 0, kBytesMax, &options->ballast_bytes_max);
       }},
      {"connections-max", "N", "10000",
       "Maximum number of client connections. A low limit on open files reduces it.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 1'000'000, &options->connections_max);
       }},
      {"slow-reader-timeout", "TIME", "30s",
       "Cancel a request if the client does not read its response for this long.",
       [](const auto& value, auto* options) {
         return SetDuration(value, std::chrono::milliseconds(100), &options->slow_reader_timeout);
       }},
  };
}

}  // namespace

const std::vector<OptionSpec>& OptionSpecs() {
  static const auto* const kOptions = [] {
    auto* options = new std::vector<OptionSpec>{
        {"data-dir", "DIR", "", "Directory for this node's data. Required; created if missing.",
         [](const auto& value, auto* parsed) {
           parsed->data_dir = value;
           return value.empty() ? Problem("it is empty") : Problem();
         }}};
    for (auto& group : {AddressOptions(), TlsOptions(), OtherOptions(), SizeOptions(),
                        ReplicationOptions(), LimitOptions()}) {
      options->insert(options->end(), group.begin(), group.end());
    }
    return options;
  }();
  return *kOptions;
}

const OptionSpec* FindOption(const std::string& name) {
  const auto found = std::find_if(OptionSpecs().begin(), OptionSpecs().end(),
                                  [&](const OptionSpec& spec) { return spec.name == name; });
  return found == OptionSpecs().end() ? nullptr : &*found;
}

}  // namespace quorate
