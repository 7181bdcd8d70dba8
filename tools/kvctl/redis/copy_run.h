#ifndef TOOLS_KVCTL_REDIS_COPY_RUN_H_
#define TOOLS_KVCTL_REDIS_COPY_RUN_H_

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/import/progress.h"
#include "tools/kvctl/redis/changed_keys.h"
#include "tools/kvctl/redis/key_copier.h"
#include "tools/kvctl/redis/redis_url.h"

namespace quorate::kvctl {

struct RedisCopyPlan {
  RedisUrl from;
  RedisUrl to;
  std::string pattern = "*";
  bool verifies = false;
  bool follows = false;
  bool deletes = false;
  std::chrono::milliseconds patience = std::chrono::minutes(1);
};

// One run of `kvctl redis copy`, on the main thread, which must catch signals.
class RedisCopyRun {
 public:
  RedisCopyRun(Context* context, const RedisCopyPlan& plan);

  // Prints the result. Returns a command's error, one of RedisServer, or CANCELLED for a signal.
  absl::Status Run();
  [[nodiscard]] int last_signal() const { return last_signal_; }

 private:
  absl::Status CopyOrVerify();
  absl::Status RefuseSameData();
  absl::Status PrepareToFollow();
  absl::Status CheckSource(const RedisEpoch& epoch) const;
  absl::Status CheckEpochs();
  absl::Status Verify();
  // These two return ABORTED if the copy must start over.
  absl::Status CopyAll(bool is_first);
  absl::Status Follow();
  absl::Status ReportCopy();
  absl::Status Tick();
  void Say(std::string_view state, const std::string& message);
  [[nodiscard]] RowList RowsOf(const KeyProblems& problems, const std::string& column) const;
  [[nodiscard]] double Seconds() const;

  Context& context_;
  const RedisCopyPlan plan_;
  RedisServer source_;
  RedisServer target_;
  const CopyScope scope_;
  KeyCopier copier_;
  const VisitRedisKeys copy_;
  std::unique_ptr<ChangedKeys> changes_;  // null unless subscribed
  RedisEpoch epoch_;                      // in which the latest scan began
  RedisEpoch target_epoch_;
  SourceSize size_;
  uint64_t compared_ = 0;
  int last_signal_ = 0;
  int failed_scans_ = 0;  // in a row
  bool can_check_notifications_ = false;
  bool is_following_ = false;
  bool is_finishing_ = false;
  Progress progress_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_COPY_RUN_H_
