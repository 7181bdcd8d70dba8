#ifndef TOOLS_KVCTL_REDIS_KEY_COPIER_H_
#define TOOLS_KVCTL_REDIS_KEY_COPIER_H_

#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/redis/key_problems.h"
#include "tools/kvctl/redis/key_reader.h"

namespace quorate::kvctl {

// Makes keys of the target equal to those of the source, each in one atomic step. For the main
// thread. A problem of one key skips it, and a problem of a server fails the call.
class KeyCopier {
 public:
  struct Totals {
    uint64_t copied = 0;
    uint64_t deleted = 0;
    KeyProblems skipped;  // a key leaves it once it is copied
  };

  // `on_skip` gets a sentence for each key that is newly skipped. Nothing is deleted unless the
  // source still has `epoch`, since it may have restarted empty.
  KeyCopier(const CopyScope* scope, const RedisEpoch* epoch,
            std::function<void(const std::string&)> on_skip)
      : scope_(*scope), epoch_(*epoch), on_skip_(std::move(on_skip)) {}

  // Of these keys, it deletes those that the source lacks.
  absl::Status Copy(uint32_t database, RedisKeys keys);
  Totals& totals() { return totals_; }

 private:
  absl::Status CopyGroup(std::span<KeyReader> readers);
  // Reads until the key ends, or exceeds one piece.
  absl::Status ReadPiece(KeyReader& reader);
  absl::Status WriteWhole(const std::vector<KeyReader*>& readers);
  absl::Status CopyInPieces(KeyReader& reader);
  absl::Status BuildAndRename(KeyReader& reader, const std::string& temporary,
                              absl::Status* outcome);
  absl::StatusOr<std::vector<RedisReply>> Write(std::span<const RedisRequest> requests);
  void Finish(const KeyReader& reader, const absl::Status& outcome);

  const CopyScope& scope_;
  const RedisEpoch& epoch_;
  const std::function<void(const std::string&)> on_skip_;
  Totals totals_;
  // These belong to the running call of Copy.
  uint32_t database_ = 0;
  int attempt_ = 0;
  std::vector<std::string> again_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_COPIER_H_
