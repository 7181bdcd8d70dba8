#ifndef SERVER_REPLICATION_APPLYING_FEED_COLLECTOR_H_
#define SERVER_REPLICATION_APPLYING_FEED_COLLECTOR_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "server/replication/applying/replica_state.h"
#include "server/replication/change_feed.h"

namespace quorate {

// Collects what one turn of a replica adds to the feed: its changes if it is watched, or its
// messages if it serves Redis clients. It lives for that turn, on the apply loop.
class FeedCollector {
 public:
  // `feed` may be null. `keep_ms` is ReplicaSpec::changes_ms.
  FeedCollector(const ChangeFeed* feed, ReplicaState* replica, uint64_t keep_ms)
      : replica_(*replica),
        has_feed_(feed != nullptr),
        watched_(has_feed_ && !HasEffects() && feed->IsWanted(replica->group())),
        update_{.group = replica->group(),
                .after_stamp = replica->meta().last_stamp(),
                .had_effects = HasEffects()} {
    replica->GatherChanges(watched_, keep_ms);
  }

  void Add(const ReplicaState::Outcome& outcome) {
    if (outcome.messages != nullptr) {
      update_.rows.push_back(outcome.messages);
    } else if (watched_ && outcome.changes != nullptr) {
      update_.rows.push_back(outcome.changes);
    }
  }

  void Finish(std::vector<ChangeFeed::Update>* updates) {
    if (!watched_ && !(has_feed_ && HasEffects())) {
      return;
    }
    const internal::v1::ReplicaMeta& meta = replica_.meta();
    update_.head = {.replica = replica_.replica(),
                    .era = meta.era(),
                    .stamp = meta.last_stamp(),
                    .history_after = meta.has_history()
                                         ? std::optional(meta.history().after_stamp())
                                         : std::nullopt,
                    .fenced = replica_.IsFenced(),
                    .has_effects = HasEffects()};
    updates->push_back(std::move(update_));
  }

 private:
  [[nodiscard]] bool HasEffects() const { return replica_.meta().last_effects() != 0; }

  const ReplicaState& replica_;
  const bool has_feed_;
  const bool watched_;
  ChangeFeed::Update update_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_FEED_COLLECTOR_H_
