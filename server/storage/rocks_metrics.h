// RocksDB properties exported as metrics. They are read on a scrape, never on the request path.
#ifndef SERVER_STORAGE_ROCKS_METRICS_H_
#define SERVER_STORAGE_ROCKS_METRICS_H_

#include <cstdint>
#include <string>
#include <vector>

namespace rocksdb {
class DB;
}  // namespace rocksdb

namespace quorate {

struct RocksMetric {
  std::string metric;
  std::string help;
  std::string property;  // RocksDB's name
};

// Returns all these metrics, which are gauges.
const std::vector<RocksMetric>& RocksMetrics();

// Returns 0 if RocksDB does not know the property.
uint64_t ReadRocksProperty(rocksdb::DB* db, const std::string& property);

}  // namespace quorate

#endif  // SERVER_STORAGE_ROCKS_METRICS_H_
