#include "server/options/option_table.h"

#include <fmt/format.h>

#include <algorithm>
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
      {"listen", "HOST:PORT", "127.0.0.1:7400", "Where clients are served.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->listen); }},
      {"http", "HOST:PORT", "127.0.0.1:7401", "Where /healthz, /readyz and /metrics are served.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->http); }},
      {"http-data", "HOST:PORT", "off", "Where keys are read and written by plain HTTP.",
       [](const auto& value, auto* options) {
         return value == "off" ? Problem() : SetAddress(value, &options->http_data);
       }},
      {"peer-listen", "HOST:PORT", "127.0.0.1:7402", "Where other nodes are served.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->peer_listen); }},
      {"advertise", "HOST:PORT", "as --listen", "Where clients reach this node.",
       [](const auto& value, auto* options) { return SetAddress(value, &options->advertise); }},
      {"advertise-peer", "HOST:PORT", "as --peer-listen", "Where other nodes reach this node.",
       [](const auto& value, auto* options) {
         return SetAddress(value, &options->advertise_peer);
       }},
      {"join", "HOST:PORT,…", "",
       "Peer addresses of nodes to find the cluster by; may name this node too.", AddJoin},
      {"peer-address", "ID=HOST:PORT", "",
       "Where to reach node ID's peer port instead of at the address it advertises, for tests and "
       "behind address translation. May be given several times.",
       AddPeerAddress, true},
      {"insecure", "", "",
       "Serve addresses beyond this machine to anybody, until the cluster requires names: whoever "
       "reaches them can read and write everything. Without it they need tls = require, and "
       "clients a name.",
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
      {"tls", "MODE", "require where its files are named, else off",
       "off, allow, prefer or require. The two in the middle take TLS and plaintext; allow dials "
       "other nodes in plaintext, prefer with TLS. A cluster that serves goes through them in "
       "turn.",
       SetTlsMode},
      {"tls-ca", "FILE", "", "The authorities whose certificates are trusted, in PEM.",
       file(&TlsPaths::ca)},
      {"tls-cert", "FILE", "",
       "This node's certificate, as `kvctl cert node` makes it. Changes of the three files are "
       "reloaded within a second.",
       file(&TlsPaths::cert)},
      {"tls-key", "FILE", "", "The key of that certificate.", file(&TlsPaths::key)},
      {"audit-dir", "DIR", "audit in the data directory",
       "Where the audit log goes: admin.jsonl, refused.jsonl and data.jsonl, each rotated at 32 "
       "MiB, "
       "four old ones kept.",
       [](const auto& value, auto* options) {
         options->audit_dir = value;
         return Problem();
       }},
  };
}

std::vector<OptionSpec> OtherOptions() {
  return {
      {"zone", "PATH", "none",
       "Where the node stands, such as eu-west/a; copies are spread over zones.", SetZone},
      {"weight", "N", "1", "Share of the data relative to other nodes, 1 to 1000.",
       [](const auto& value, auto* options) {
         return SetNumber<uint32_t>(value, 1, 1000, &options->weight);
       }},
      {"cache-bytes", "SIZE", "256MiB", "Memory for data read lately.",
       [](const auto& value, auto* options) {
         return SetBytes(value, 0, kBytesMax, &options->cache_bytes);
       }},
      {"workers", "N", "1",
       "Event loops that partitions are spread over. More help once one is busy all the time.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->workers);
       }},
      {"grpc-threads", "N", "1",
       "Threads that take requests from the network. More pay only with cores to spare.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->grpc_threads);
       }},
      {"log-level", "LEVEL", "info", "Least important lines to log: debug, info, warning or error.",
       [](const auto& value, auto* options) {
         return ParseLogLevel(value, &options->log_level)
                    ? Problem()
                    : fmt::format("'{}' is not debug, info, warning or error", value);
       }},
      {"slow-request-ms", "N", "500",
       "Log requests that take at least so long, with where the time went. 0: none.",
       [](const auto& value, auto* options) {
         const auto typed = ParseMilliseconds(value);
         return SetNumber<uint32_t>(typed ? fmt::format("{}", *typed) : value, 0, 3'600'000,
                                    &options->slow_request_ms);
       }},
      {"log-file", "FILE", "standard error",
       "Log to a file, rotated at 64 MiB, four old ones kept. SIGHUP reopens it.",
       [](const auto& value, auto* options) {
         options->log_file = value;
         return Problem();
       }},
  };
}

std::vector<OptionSpec> ReplicationOptions() {
  return {
      {"log-keep-bytes", "SIZE", "16MiB",
       "A partition's log is truncated to about this once its entries are in the data. A longer "
       "one spares nodes that were away a snapshot. 1MiB to 256GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, 256 * kGiB, &options->log_keep_bytes);
       }},
      {"log-age-max", "TIME", "10m", "Entries of a partition's log go, too, when they are so old.",
       [](const auto& value, auto* options) {
         return SetDuration(value, std::chrono::seconds(1), &options->log_age_max);
       }},
      {"log-bytes-max", "SIZE", "1GiB",
       "A partition whose log is longer refuses writes; half of it is kept for a follower that "
       "answers and is behind. At least four times log-keep-bytes, at most 1024GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, kBytesMax, &options->log_bytes_max);
       }},
      {"snapshot-bytes-per-second", "SIZE", "64MiB",
       "What all snapshots that this node sends may take of its network and disk. 1MiB to 64GiB.",
       [](const auto& value, auto* options) {
         return SetBytes(value, kMiB, 64 * kGiB, &options->snapshot_bytes_per_second);
       }},
      {"snapshots-max", "N", "4",
       "Snapshots that this node sends at a time, and as many that it receives. 1 to 64.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 64, &options->snapshots_max);
       }},
  };
}

std::vector<OptionSpec> LimitOptions() {
  return {
      {"memory-limit-bytes", "SIZE", "70 % of the machine's or control group's",
       "Memory that the process may use; near it requests are refused. 0: no limit.",
       [](const auto& value, auto* options) {
         return SetBytes(value, 0, kBytesMax, &options->memory_limit_bytes.emplace());
       }},
      {"connections-max", "N", "10000",
       "Connections of clients at a time; fewer where the limit on open files is near.",
       [](const auto& value, auto* options) {
         return SetNumber<size_t>(value, 1, 1'000'000, &options->connections_max);
       }},
      {"slow-reader-timeout", "TIME", "30s",
       "A request whose answer is not read for so long is ended.",
       [](const auto& value, auto* options) {
         return SetDuration(value, std::chrono::milliseconds(100), &options->slow_reader_timeout);
       }},
  };
}

}  // namespace

const std::vector<OptionSpec>& OptionSpecs() {
  static const auto* const kOptions = [] {
    auto* options = new std::vector<OptionSpec>{
        {"data-dir", "DIR", "",
         "The directory that holds this node's data. Needed; made when missing.",
         [](const auto& value, auto* parsed) {
           parsed->data_dir = value;
           return value.empty() ? Problem("it is empty") : Problem();
         }}};
    for (auto& group :
         {AddressOptions(), TlsOptions(), OtherOptions(), ReplicationOptions(), LimitOptions()}) {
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
