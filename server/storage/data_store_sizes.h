#ifndef SERVER_STORAGE_DATA_STORE_SIZES_H_
#define SERVER_STORAGE_DATA_STORE_SIZES_H_

#include "server/storage/data_store.h"

namespace quorate {

// Like DataStore::Sample, for the keys that begin with an ASCII letter `first`.
[[nodiscard]] absl::StatusOr<SampledSize> SampleKeysBeginningWith(char first, const DataStore& data,
                                                                  ReplicaId replica,
                                                                  const SampleBounds& bounds);

}  // namespace quorate

#endif  // SERVER_STORAGE_DATA_STORE_SIZES_H_
