#ifndef SERVER_REDIS_COLLECTIONS_COLLECTION_H_
#define SERVER_REDIS_COLLECTIONS_COLLECTION_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/redis/collections/page_store.h"
#include "server/redis/collections/tree.h"
#include "server/redis/user_key.h"

namespace quorate::redis {

// A hash, list, set, sorted set or stream while one command uses it. The key's record is its
// header, which holds the roots of two trees, so a small collection is one record.
//
// Nothing is written before Save, so a handler may return an error at any point before that. Of two
// objects for one key, only the one that was saved may be used afterwards.
class Collection {
 public:
  // Makes an empty one without a ttl. Save replaces whatever the key holds.
  Collection(const UserKey& key, char type);
  // Returns an empty one if the key is absent, and WRONGTYPE if it has another type.
  static absl::StatusOr<Collection> Open(const UserKey& key, char type, Lookup lookup);

  // Returns whether Open found the key.
  [[nodiscard]] bool exists() const { return exists_; }
  [[nodiscard]] Tree& elements() { return trees_[0]; }
  // A sorted set orders its members by score here, and a stream keeps its consumer groups.
  [[nodiscard]] Tree& index() { return trees_[1]; }
  // A few bytes in the header, whose meaning depends on the type.
  [[nodiscard]] std::string& metadata() { return metadata_; }

  // Checks the key's name, and the size of an element as the user has given it.
  absl::Status CheckFits(uint64_t element_bytes) const;
  // Writes the changes, and keeps the ttl. This counts as a write for WATCH even if there are none.
  // It deletes the key if there are no elements, unless it is a stream.
  void Save();
  // Deletes the key, and leaves its pages to the sweep.
  void Delete() const { key_.Remove(); }
  // Copies all of it, with its ttl, to another key.
  void CopyTo(const UserKey& target);

 private:
  UserKey key_;
  char type_;
  bool is_opened_ = false;
  bool exists_ = false;
  uint64_t due_us_ = 0;
  std::string metadata_;
  std::unique_ptr<PageStore> store_;
  std::array<Tree, 2> trees_;
};

// HLEN, LLEN, SCARD, ZCARD and XLEN.
absl::Status CountElements(const Call& call, char type);

// Resolves the inclusive indexes of LRANGE or ZRANGE. Negative ones count from the end.
[[nodiscard]] Ranks RanksBetween(int64_t first, int64_t last, uint64_t size);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_COLLECTION_H_
