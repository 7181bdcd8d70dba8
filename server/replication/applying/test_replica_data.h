// A replica's data in memory, for tests of what applying makes of it.
#ifndef SERVER_REPLICATION_APPLYING_TEST_REPLICA_DATA_H_
#define SERVER_REPLICATION_APPLYING_TEST_REPLICA_DATA_H_

#include <rocksdb/env.h>

#include <memory>
#include <optional>
#include <string>

#include "common/check.h"
#include "server/replication/applying/replica_data.h"
#include "server/storage/data_store.h"

namespace quorate::testing {

class TestReplicaData {
 public:
  static constexpr uint32_t kEra = 3;

  [[nodiscard]] ReplicaData data() {
    return {.store = *store_,
            .batch = &batch_,
            .replica = ReplicaId(7),
            .era = kEra,
            .age_us = age_us,
            .next_due_us = &next_due_us};
  }
  void Commit() {
    QUORATE_CHECK(store_->Apply(batch_).ok());
    batch_.Clear();
  }
  [[nodiscard]] std::optional<StoredValue> Read(const std::string& key) {
    Commit();
    return data().Read(key).value();
  }
  // Nothing has gone into the batch since the last commit.
  [[nodiscard]] bool IsUnchanged() const { return batch_.IsEmpty(); }

  uint64_t age_us = 0;
  uint64_t next_due_us = 0;

 private:
  [[nodiscard]] std::unique_ptr<DataStore> Open() const {
    StoreOptions options;
    options.env = env_.get();
    options.path = "/data";
    return DataStore::Open(options).value();
  }

  const std::unique_ptr<rocksdb::Env> env_{rocksdb::NewMemEnv(rocksdb::Env::Default())};
  const std::unique_ptr<DataStore> store_ = Open();
  ApplyBatch batch_;
};

}  // namespace quorate::testing

#endif  // SERVER_REPLICATION_APPLYING_TEST_REPLICA_DATA_H_
