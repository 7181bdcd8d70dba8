#ifndef SERVER_REDIS_USER_KEY_H_
#define SERVER_REDIS_USER_KEY_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/redis/command.h"
#include "server/redis/records.h"

namespace quorate::redis {

// A key that a command names. It checks types and limits on the way to the records. A key whose
// name is too long is always absent. The object lives within one handler.
class UserKey {
 public:
  UserKey(const Environment& environment, uint32_t database, std::string_view name);
  explicit UserKey(const Call& call, size_t argument = 1)
      : UserKey(call.environment, call.database, call.arguments[argument]) {}

  [[nodiscard]] const Environment& environment() const { return environment_; }
  [[nodiscard]] const std::string& stored() const { return stored_; }

  // These return null if the key is absent. The pointer is valid until any key is used again.
  [[nodiscard]] const Record* Find(Lookup lookup) const;
  absl::StatusOr<const Record*> FindOfType(char type, Lookup lookup) const;
  absl::StatusOr<const Record*> FindString(Lookup lookup) const;

  // Checks the name, and the size of a value without its type byte.
  absl::Status CheckFits(uint64_t bytes) const;
  absl::Status PutString(std::string_view text, uint64_t due_us) const;
  // Writes `text` at `offset` into the string that was found, and keeps the ttl. Zeros fill a gap.
  absl::Status PutRange(const Record* found, uint64_t offset, std::string_view text) const;
  // The key must exist, or have passed CheckFits.
  void Put(Record record) const;
  // A ttl of 0 removes the key.
  void Expire(const Record& found, uint64_t ttl_us) const;
  // Returns whether the key had a ttl.
  bool Persist(const Record& found) const;
  void Remove() const;
  void Watch() const;
  // Makes this key the owner of a collection's pages.
  void Own(std::string_view id) const;

 private:
  const Environment& environment_;
  size_t name_bytes_;
  std::string stored_;  // empty if the name is too long
};

// These take null for an absent key.
[[nodiscard]] std::string_view TypeNameOf(const Record* record);
[[nodiscard]] inline std::string_view StringOf(const Record* record) {
  return record == nullptr ? "" : std::string_view(record->value).substr(1);
}
[[nodiscard]] inline uint64_t DueUsOf(const Record* record) {
  return record == nullptr ? 0 : record->due_us;
}

// A part of a string, in bytes or bits.
struct StringPart {
  size_t begin = 0;
  size_t size = 0;
};
// Resolves the inclusive indexes of GETRANGE and BITCOUNT. Negative ones count from the end.
[[nodiscard]] StringPart PartBetween(int64_t first, int64_t last, int64_t size);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_USER_KEY_H_
