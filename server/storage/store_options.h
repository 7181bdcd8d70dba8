// How both RocksDB instances of a node are opened.
//
// Errors of DataStore::Open and LogStore::Open, each naming the directory, cause and remedy:
//   kAborted             another process uses the directory
//   kFailedPrecondition  written by a newer version of Quorate
//   kDataLoss            unreadable: damaged, or no store of that kind
//   kUnavailable         the file system failed (permissions, full disk, I/O error)
#ifndef SERVER_STORAGE_STORE_OPTIONS_H_
#define SERVER_STORAGE_STORE_OPTIONS_H_

#include <cstddef>
#include <functional>
#include <string>

namespace rocksdb {
class Env;
struct Options;
}  // namespace rocksdb

namespace quorate {

class DiskSpace;

struct StoreOptions {
  // The store's directory. It is created if missing, but its parent must exist.
  std::string path{};
  // Runtime::env, or null for the real file system. It must outlive the store.
  rocksdb::Env* env = nullptr;
  // The size of the data store's block cache, or of the log store's cache of recent entries, which
  // all groups share so that workers rarely read the disk.
  size_t cache_bytes = size_t{64} << 20;
  // The memtable size at which RocksDB writes an SST file.
  size_t write_buffer_bytes = size_t{64} << 20;
  // How many compactions may run at once.
  size_t compaction_jobs = 1;
  // Called last on the finished options; the simulator makes RocksDB deterministic here.
  std::function<void(rocksdb::Options&)> adjust{};
  // It must outlive the store. If null, nothing keeps the store from filling its disk.
  DiskSpace* space = nullptr;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_STORE_OPTIONS_H_
