#ifndef SERVER_QUORUM_RECENT_MERGES_H_
#define SERVER_QUORUM_RECENT_MERGES_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/storage/version.h"

namespace quorate {

// Keeps duplicate writes out of an owner's log. The same write can arrive as a coordinator's retry,
// a read repair and a hint. The first copy is logged, and the others wait for its answer however
// long it takes, so a slow owner gets no extra work.
//
// It remembers all running writes and the last kKeptMax finished ones. A forgotten write is logged
// again, which is harmless. The caller of ServeOwner owns it. Thread-safe.
class RecentMerges {
 public:
  using Done = absl::AnyInvocable<void(internal::v1::OwnerAnswer)>;
  struct Name {
    uint64_t owner = 0;  // its incarnation
    uint64_t key_hash = 0;
    Version version{};
    friend auto operator<=>(const Name&, const Name&) = default;
  };

  // Returns true for a new write, which the caller must log and then End. For a duplicate, takes
  // `done` and calls it with the first copy's answer, perhaps at once.
  [[nodiscard]] bool Begin(const Name& name, Done* done) { return !Join(name, done, /*add=*/true); }
  // Returns whether the write has arrived. If so, takes `done` as Begin does.
  [[nodiscard]] bool Await(const Name& name, Done* done) { return Join(name, done, /*add=*/false); }

  // Answers all waiters. A refused write is forgotten.
  void End(const Name& name, const internal::v1::OwnerAnswer& answer) {
    for (Done& done : TakeWaiting(name, answer)) {
      done(internal::v1::OwnerAnswer(answer));
    }
  }

 private:
  static constexpr size_t kKeptMax = 16'384;

  struct Write {
    bool stored = false;
    Version version{};  // the key's version after the write
    std::vector<Done> waiting{};
  };

  bool Join(const Name& name, Done* done, bool add) {
    internal::v1::OwnerAnswer answer;
    {
      const MutexLock lock(&mutex_);
      const auto found = writes_.find(name);
      if (found == writes_.end()) {
        if (add) {
          writes_.try_emplace(name);
        }
        return false;
      }
      if (!found->second.stored) {
        found->second.waiting.push_back(std::move(*done));
        return true;
      }
      answer.set_version(found->second.version.ToBytes());
    }
    (*done)(std::move(answer));
    return true;
  }

  std::vector<Done> TakeWaiting(const Name& name, const internal::v1::OwnerAnswer& answer) {
    const MutexLock lock(&mutex_);
    const auto found = writes_.find(name);
    std::vector<Done> waiting = std::move(found->second.waiting);
    if (answer.code() != 0) {
      writes_.erase(found);
      return waiting;
    }
    found->second = {.stored = true,
                     .version = Version::FromBytes(answer.version()).value_or(Version())};
    stored_.push_back(name);
    if (stored_.size() > kKeptMax) {
      writes_.erase(stored_.front());
      stored_.pop_front();
    }
    return waiting;
  }

  Mutex mutex_;
  std::map<Name, Write> writes_ ABSL_GUARDED_BY(mutex_);
  std::deque<Name> stored_ ABSL_GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace quorate

#endif  // SERVER_QUORUM_RECENT_MERGES_H_
