// The commands. Each takes its own flags, already parsed, and returns the exit code.
#ifndef TOOLS_KVCTL_CLI_COMMANDS_H_
#define TOOLS_KVCTL_CLI_COMMANDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

struct InitFlags {
  bool force = false;
};
int RunInit(Context& context, const InitFlags& flags);

struct StatusFlags {
  bool watch = false;
  std::string interval = "2s";
  uint64_t count = 0;  // 0: without end
};
int RunStatus(Context& context, const StatusFlags& flags);

struct HealthFlags {
  std::optional<std::string> wait{};
};
int RunHealth(Context& context, const HealthFlags& flags);

struct NodeSettingsFlags {
  std::string node;  // empty: the first endpoint's; alone, what is no number is `part`
  std::string part;  // of their names
};
int RunNodeSettings(Context& context, const NodeSettingsFlags& flags);

int RunVersion(Context& context);
int RunNodeList(Context& context);
int RunTasks(Context& context);

struct ClusterRecoverFlags {
  uint64_t node = 0;  // 0: that of the newest state
  bool accept_loss = false;
  bool dry_run = false;
};
int RunClusterRecover(Context& context, const ClusterRecoverFlags& flags);

// On the file of contexts.
struct ContextFlags {
  std::string name;
  std::vector<std::string> settings;  // "timeout=10s"; an empty value takes the setting away
};
int RunContextList(Context& context);
int RunContextUse(Context& context, const ContextFlags& flags);
int RunContextShow(Context& context);
int RunContextSet(Context& context, const ContextFlags& flags);
int RunContextRemove(Context& context, const ContextFlags& flags);

struct KeyspaceFlags {
  std::string name;
  std::string replication;
  uint32_t replicas = 0;
  uint32_t partitions = 0;
  std::string routing;
  std::string durability;
  std::string lease;
  uint32_t value_bytes_max = 0;
  std::string read;  // a read mode, or with quorum a size
  std::string staleness_bound;
  std::string write_quorum;
  std::optional<bool> atomic{};
  std::string on_partition;
  std::string conflict;
  std::optional<std::string> ttl{};
  std::optional<std::string> changes{};
  bool dry_run = false;
  bool yes = false;
  bool wait = false;  // alter
};
int RunKeyspaceAlter(Context& context, const KeyspaceFlags& flags);
int RunKeyspaceCreate(Context& context, const KeyspaceFlags& flags);
int RunKeyspaceDescribe(Context& context, const KeyspaceFlags& flags);
int RunKeyspaceStats(Context& context, const KeyspaceFlags& flags);
int RunKeyspaceList(Context& context);
int RunKeyspaceDrop(Context& context, const KeyspaceFlags& flags);

struct PartitionFlags {
  std::string keyspace;
  bool checksum = false;
  uint64_t node = 0;       // only partitions with a replica there; 0: all
  std::string key;         // locate
  uint32_t partition = 0;  // describe, explain
};
int RunPartitionList(Context& context, const PartitionFlags& flags);
int RunLocate(Context& context, const PartitionFlags& flags);
int RunPartitionDescribe(Context& context, const PartitionFlags& flags);
int RunPartitionExplain(Context& context, const PartitionFlags& flags);

struct RepairFlags {
  std::string keyspace;  // empty: all quorum keyspaces
  bool wait = false;
};
int RunRepairRun(Context& context, const RepairFlags& flags);
int RunRepairStatus(Context& context, const RepairFlags& flags);

struct ConflictsFlags {
  std::string keyspace;
};
int RunConflicts(Context& context, const ConflictsFlags& flags);

struct MoveFlags {
  std::string keyspace;
  uint32_t partition = 0;
  uint64_t from = 0;  // nodes
  uint64_t to = 0;
  bool cancel = false;
  bool wait = false;
  bool dry_run = false;
  bool accept_loss = false;
};
int RunPartitionMove(Context& context, const MoveFlags& flags);
int RunPartitionRecover(Context& context, const MoveFlags& flags);
int RunTransferLeader(Context& context, const MoveFlags& flags);

struct DrainFlags {
  uint64_t node = 0;
  bool undo = false;
  bool wait = false;
  bool dry_run = false;
  bool yes = false;  // remove
};
int RunNodeDrain(Context& context, const DrainFlags& flags);
int RunNodeRemove(Context& context, const DrainFlags& flags);

struct DataFlags {
  std::string keyspace;
  std::string key;
  std::vector<std::string> more_keys;   // get, del
  std::optional<std::string> prefix{};  // del
  bool yes = false;
  bool dry_run = false;
  std::string value;
  int64_t delta = 1;
  bool if_absent = false;
  bool if_present = false;
  std::optional<std::string> if_value{};  // as typed
  std::string if_version;
  std::optional<std::string> ttl{};
  bool show_ttl = false;  // get
  std::string context;    // base64
  std::string request_id;
  std::string read;             // a read mode; empty: the keyspace's
  std::string staleness_bound;  // empty: the keyspace's
  std::string session_file;     // empty: none
  std::string quorum;
  bool receipt = false;
};
int RunGet(Context& context, const DataFlags& flags);
int RunPut(Context& context, const DataFlags& flags);
int RunDelete(Context& context, const DataFlags& flags);
// Where those two go on with more keys, or a prefix.
int RunGetMany(Context& context, const DataFlags& flags);
int RunDeleteMany(Context& context, const DataFlags& flags);
int RunDeletePrefix(Context& context, const DataFlags& flags);
int RunIncrement(Context& context, const DataFlags& flags);
int RunTouch(Context& context, const DataFlags& flags);

struct BatchFlags {
  std::string keyspace;
  std::string file;
  bool atomic = false;
  std::string request_id;
  bool receipt = false;
};
int RunBatch(Context& context, const BatchFlags& flags);

struct ScanFlags {
  std::string keyspace;
  std::string prefix;
  std::string begin;
  std::string end;
  std::string routing_key;
  uint64_t limit = 0;
  bool reverse = false;
  std::string format;  // export
  bool keys_only = false;
  bool show_ttl = false;
  std::string read;
  std::string staleness_bound;
  bool receipt = false;
};
int RunScan(Context& context, const ScanFlags& flags);
int RunCount(Context& context, ScanFlags flags);
int RunExport(Context& context, const ScanFlags& flags);

struct WatchFlags {
  std::string keyspace;
  std::optional<std::string> key{};
  std::string prefix;
  std::string begin;
  std::string end;
  std::string routing_key;
  bool from_now = false;
  bool keys_only = false;
  bool fail_on_gap = false;
  uint64_t count = 0;  // 0: without end
  bool until_ready = false;
  std::string resume_file;           // empty: none
  std::vector<std::string> program;  // with its arguments; empty: events are printed
};
// After SIGHUP, SIGINT or SIGTERM it ends the process by that signal.
int RunWatch(Context& context, const WatchFlags& flags);

struct LockFlags {
  std::string keyspace;
  std::string name;
  std::string ttl = "15s";
  std::optional<std::string> wait{};  // unset: for ever
  bool no_wait = false;
  std::optional<std::string> value{};
  std::string kill_after = "1s";
  std::vector<std::string> program;  // with its arguments
};
// Returns the program's exit code, or ends the process by the signal that has ended both.
int RunLock(Context& context, const LockFlags& flags);

struct ImportFlags {
  std::string keyspace;
  std::string file;
  std::optional<uint32_t> inflight{};
  uint32_t batch = 0;  // 0: not given
  bool no_quotes = false;
  std::string format;
  std::string encoding;
  std::string key_column;
  std::string value_column;
  std::string delimiter;
  std::optional<bool> has_head{};
  bool skips_headers = false;
  std::string prefix;  // as typed
  bool if_absent = false;
  bool resume = false;
};
int RunImport(Context& context, const ImportFlags& flags);

struct CertFlags {
  std::string folder = "certs";
  std::string name;   // show: a file
  std::string hosts;  // with commas; empty: this machine's loopback
  std::string valid;  // empty: as is usual
  bool replace = false;
};
int RunCertCa(Context& context, const CertFlags& flags);
int RunCertNode(Context& context, const CertFlags& flags);
int RunCertUser(Context& context, const CertFlags& flags);
int RunCertShow(Context& context, const CertFlags& flags);

struct AccessFlags {
  std::string user;
  std::string keyspaces;  // a pattern
  std::string right;
  std::string token_id;
  std::string save;  // where a new token goes; empty: it is printed
  bool no_token = false;
  std::optional<uint64_t> operations{};
  std::optional<uint64_t> bytes{};
  std::optional<uint64_t> stored{};
  std::string audit;
  bool dry_run = false;
};
int RunWhoAmI(Context& context);
int RunUserList(Context& context);
int RunQuotaList(Context& context);
int RunUserCreate(Context& context, const AccessFlags& flags);
int RunUserDrop(Context& context, const AccessFlags& flags);
int RunTokenCreate(Context& context, const AccessFlags& flags);
int RunTokenDrop(Context& context, const AccessFlags& flags);
int RunGrant(Context& context, const AccessFlags& flags);
int RunRevoke(Context& context, const AccessFlags& flags);
int RunNamesRequire(Context& context, const AccessFlags& flags);
int RunNamesWaive(Context& context, const AccessFlags& flags);
int RunQuotaSet(Context& context, const AccessFlags& flags);
int RunAudit(Context& context, const AccessFlags& flags);

struct DemoFlags {
  uint32_t nodes = 3;
  bool secure = false;
  bool keep = false;
  std::vector<std::string> program;  // with its arguments; empty: wait for a signal
};
// Runs the nodes for as long as the program runs, whose exit code it returns.
int RunDemo(Context& context, const DemoFlags& flags);

struct LoadFlags {
  std::string keyspace;
  std::string prefix = "load/";
  double seconds = 10;
  uint32_t clients = 4;
  uint32_t value_bytes = 64;
  std::string journal;
};
int RunLoad(Context& context, LoadFlags flags);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMANDS_H_
