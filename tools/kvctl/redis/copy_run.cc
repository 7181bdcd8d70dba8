#include "tools/kvctl/redis/copy_run.h"

#include <csignal>
#include <thread>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/process/signals.h"
#include "tools/kvctl/redis/key_comparison.h"
#include "tools/kvctl/redis/key_names.h"

namespace quorate::kvctl {
namespace {

constexpr int kFailedCopyScansMax = 5;
constexpr std::chrono::milliseconds kCopyFollowPause{200};
constexpr std::chrono::seconds kCopyRestartPause{1};

}  // namespace

RedisCopyRun::RedisCopyRun(Context* context, const RedisCopyPlan& plan)
    : context_(*context),
      plan_(plan),
      source_(plan.from.options, plan.patience, [this] { return Tick(); }),
      target_(plan.to.options, plan.patience, [this] { return Tick(); }),
      scope_{.source = &source_,
             .target = &target_,
             .pattern = plan.pattern,
             .has_one_database = plan.from.names_database,
             .source_database = plan.from.options.database,
             .target_database = plan.to.options.database},
      copier_(&scope_, &epoch_, [this](const std::string& message) { Say("skipped", message); }),
      copy_(std::bind_front(&KeyCopier::Copy, &copier_)),
      progress_(plan.verifies ? "compared" : "copied") {}

absl::Status RedisCopyRun::Run() {
  absl::Status status = CopyOrVerify();
  progress_.Clear();
  return status;
}

absl::Status RedisCopyRun::CopyOrVerify() {
  RETURN_IF_ERROR(source_.Open());
  RETURN_IF_ERROR(target_.Open());
  RETURN_IF_ERROR(RefuseSameData());
  ASSIGN_OR_RETURN(size_, MeasureSource(scope_));
  if (plan_.verifies) {
    return Verify();
  }
  RETURN_IF_ERROR(plan_.follows ? PrepareToFollow() : absl::OkStatus());
  context_.NoteApplied("the copy is incomplete");
  absl::Status status = CopyAll(/*is_first=*/true);
  while (absl::IsAborted(status) && ++failed_scans_ < kFailedCopyScansMax) {
    changes_.reset();
    is_following_ = false;
    Say("restarting", std::string(status.message()) + "; starting over");
    std::this_thread::sleep_for(kCopyRestartPause);
    status = CopyAll(/*is_first=*/false);
  }
  if (absl::IsFailedPrecondition(status) || absl::IsAborted(status) || absl::IsOutOfRange(status)) {
    return CommandError({.reason = "refused",
                         .outcome = "unknown",
                         .message = std::string(status.message()),
                         .is_of_call = true});
  }
  return status.ok() ? ReportCopy() : status;
}

absl::Status RedisCopyRun::RefuseSameData() {
  bool is_same =
      source_.Identity() == target_.Identity() && scope_.source_database == scope_.target_database;
  // Only a write shows that two nodes or proxies lead to the same keys.
  if (!is_same && !plan_.verifies) {
    const std::string probe = TemporaryKeyFor("");
    const auto at_target = [&](std::vector<RedisCommand> commands) {
      return target_.Require(scope_.target_database, {probe, std::move(commands)}).status();
    };
    RETURN_IF_ERROR(at_target({{"SET", probe, "", "PX", kTemporaryKeyTtlMs}}));
    const auto seen = source_.Require(scope_.source_database, {probe, {{"EXISTS", probe}}});
    RETURN_IF_ERROR(at_target({{"UNLINK", probe}}));
    // This fails early if the target has no MULTI, like a keyspace of another routing.
    RETURN_IF_ERROR(at_target({{"TYPE", probe}, {"PTTL", probe}}));
    RETURN_IF_ERROR(seen.status());
    is_same = seen->integer != 0;
  }
  return is_same ? absl::FailedPreconditionError("FROM_URL and TO_URL lead to the same database")
                 : absl::OkStatus();
}

absl::Status RedisCopyRun::PrepareToFollow() {
  ASSIGN_OR_RETURN(can_check_notifications_, CheckKeyNotifications(&source_));
  if (!can_check_notifications_) {
    Say("unchecked",
        "the source refuses CONFIG GET; changes are missed unless its notify-keyspace-events has K "
        "and A");
  }
  // After lost notifications, the target's own keys look like those that the source has deleted.
  return plan_.deletes ? absl::OkStatus()
                       : ScanRedisKeys(scope_, &target_, [](uint32_t, RedisKeys) {
                           return absl::FailedPreconditionError(
                               "the target has keys, and --follow deletes those that the source "
                               "lacks; add --delete to allow that");
                         });
}

absl::Status RedisCopyRun::CheckSource(const RedisEpoch& epoch) const {
  // A full resynchronization sends no notifications.
  if (plan_.follows && epoch.is_replica) {
    return absl::FailedPreconditionError("--follow needs a master, and the source is a replica");
  }
  for (const auto& [node, id] : epoch.run_ids) {
    const auto known = epoch_.run_ids.find(node);
    // A master of a cluster may come back at another address.
    if (known != epoch_.run_ids.end()
            ? known->second != id
            : !epoch_.run_ids.empty() &&
                  static_cast<double>(epoch.uptimes_s.at(node)) + 1 < Seconds()) {
      return absl::FailedPreconditionError(node +
                                           " has restarted, and may have lost keys that the target "
                                           "still has; check it, and copy again");
    }
  }
  return absl::OkStatus();
}

absl::Status RedisCopyRun::CheckEpochs() {
  RETURN_IF_ERROR(CheckRedisEpoch(&source_, epoch_, "source"));
  return CheckRedisEpoch(&target_, target_epoch_, "target");
}

absl::Status RedisCopyRun::CopyAll(bool is_first) {
  ASSIGN_OR_RETURN(target_epoch_, ReadRedisEpoch(&target_));
  ASSIGN_OR_RETURN(RedisEpoch epoch, ReadRedisEpoch(&source_));
  RETURN_IF_ERROR(CheckSource(epoch));
  epoch_ = std::move(epoch);
  if (plan_.follows) {
    changes_ = std::make_unique<ChangedKeys>();
    RETURN_IF_ERROR(changes_->Subscribe(scope_));
  }
  copier_.totals().copied = 0;
  copier_.totals().skipped = {};
  RETURN_IF_ERROR(ScanRedisKeys(scope_, &source_, copy_));
  if (plan_.deletes || (plan_.follows && !is_first)) {
    RETURN_IF_ERROR(ScanExtraRedisKeys(scope_, copy_));
  }
  RETURN_IF_ERROR(CheckEpochs());
  RETURN_IF_ERROR(plan_.follows ? Follow() : absl::OkStatus());
  ASSIGN_OR_RETURN(const SourceSize size, MeasureSource(scope_));
  size_.has_field_ttls |= size.has_field_ttls;
  return absl::OkStatus();
}

absl::Status RedisCopyRun::Follow() {
  RETURN_IF_ERROR(changes_->Drain(copy_));
  is_following_ = true;
  if (!is_finishing_) {
    failed_scans_ = 0;
    Say("following", fmt::format("copied {}, and following changes; to finish, stop the source's "
                                 "writers and press Ctrl-C",
                                 Counted(copier_.totals().copied, "key")));
  }
  for (bool is_last = false; !is_last;) {
    std::this_thread::sleep_for(kCopyFollowPause);
    RETURN_IF_ERROR(Tick());
    is_last = is_finishing_;
    if (is_last) {  // XREADGROUP, XACK and XCLAIM send no notifications
      RETURN_IF_ERROR(ScanRedisKeys(scope_, &source_, copy_, "stream"));
    }
    RETURN_IF_ERROR(changes_->Drain(copy_));
    RETURN_IF_ERROR(CheckEpochs());
    RETURN_IF_ERROR(can_check_notifications_ ? CheckKeyNotifications(&source_).status()
                                             : absl::OkStatus());
  }
  return absl::OkStatus();
}

absl::Status RedisCopyRun::ReportCopy() {
  progress_.Clear();
  const auto& [copied, deleted, skipped] = copier_.totals();
  if (context_.brief()) {
    context_.Write(fmt::format("copied {} and deleted {} in {:.1f} s\n", Counted(copied, "key"),
                               deleted, Seconds()));
  } else {
    context_.PrintRow({"copied", "deleted", "skipped"},
                      {{"copied", copied},
                       {"deleted", deleted},
                       {"skipped", skipped.size()},
                       {"seconds", Seconds()},
                       {"skipped_keys", RowsOf(skipped, "reason").json()}});
  }
  if (size_.has_field_ttls) {
    Say("skipped",
        "the source has hash fields with a ttl of their own, and such ttls are not copied");
  }
  if (skipped.size() == 0 && !size_.has_field_ttls) {
    return absl::OkStatus();
  }
  return CommandError(
      {.reason = "skipped",
       .outcome = "unknown",
       .message = fmt::format(
           "skipped {}; the rest was copied",
           skipped.size() == 0 ? "the ttls of hash fields" : Counted(skipped.size(), "key"))});
}

absl::Status RedisCopyRun::Verify() {
  KeyProblems differences;
  const auto compare = [&](uint32_t database, RedisKeys keys) {
    compared_ += keys.size();
    return CompareRedisKeys(scope_, database, keys, &differences);
  };
  ASSIGN_OR_RETURN(epoch_, ReadRedisEpoch(&source_));
  ASSIGN_OR_RETURN(target_epoch_, ReadRedisEpoch(&target_));
  RETURN_IF_ERROR(ScanRedisKeys(scope_, &source_, compare));
  RETURN_IF_ERROR(ScanExtraRedisKeys(scope_, compare));
  RETURN_IF_ERROR(CheckEpochs());
  progress_.Clear();
  const RowList rows = RowsOf(differences, "difference");
  if (differences.size() > 0 || !context_.brief()) {
    context_.Print(
        rows.table(),
        {{"compared", compared_}, {"different", differences.size()}, {"differences", rows.json()}},
        "differences");
  }
  const std::string summary = fmt::format("compared {}, and found {}", Counted(compared_, "key"),
                                          Counted(differences.size(), "difference"));
  if (differences.size() > 0) {
    return CommandError(kExitRefused, "different", summary);
  }
  context_.Remark(summary);
  return absl::OkStatus();
}

RowList RedisCopyRun::RowsOf(const KeyProblems& problems, const std::string& column) const {
  RowList rows({"database", "key", column});
  for (const auto& [place, what] : problems.listed) {
    Json key;
    SetBytes(key, "key", place.second, context_.base64());
    rows.Add({{"database", place.first},
              {key.begin().key(), key.front(), "key",
               Printable(Encode(place.second, context_.options().encoding))},
              {column, what}});
  }
  return rows;
}

// It reports each signal or break only once, so that the caller can still remove a temporary key.
absl::Status RedisCopyRun::Tick() {
  if (const auto caught = NextSignal({})) {
    last_signal_ = caught->number;
    if (!is_following_ || last_signal_ == SIGHUP || std::exchange(is_finishing_, true)) {
      return absl::CancelledError(plan_.verifies ? "interrupted"
                                                 : "interrupted; the copy is incomplete");
    }
    Say("finishing", "copying the last changes; another Ctrl-C stops at once");
  }
  if (!context_.json()) {
    const uint64_t keys = compared_ + copier_.totals().copied;
    progress_.Update({.records = keys,
                      .bytes = keys,
                      .bytes_total = is_following_ ? 0 : size_.keys,
                      .seconds = Seconds()});
  }
  return changes_ == nullptr ? absl::OkStatus() : changes_->Poll();
}

void RedisCopyRun::Say(std::string_view state, const std::string& message) {
  progress_.Clear();
  context_.Notify(state, message);
}

double RedisCopyRun::Seconds() const {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
}

}  // namespace quorate::kvctl
