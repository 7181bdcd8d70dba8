// What an owner was given lately, so that nothing goes into its log twice.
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

// The same write comes to an owner more than once: from a coordinator that cannot know whether its
// message arrived, by a read that met the owner before the write did, as a hint. One of them goes
// into the log, and the others get its answer, however long that takes: an owner that is slow gets
// no more to do than others.
//
// Remembers all writes that are under way, and the last kKeptMax of the others; what was forgotten
// is logged once more, which does no harm. Owned by whoever serves owners of this node. Any thread.
class RecentMerges {
 public:
  using Done = absl::AnyInvocable<void(internal::v1::OwnerAnswer)>;
  struct Name {
    uint64_t owner = 0;  // its incarnation
    uint64_t key_hash = 0;
    Version version{};
    friend auto operator<=>(const Name&, const Name&) = default;
  };

  // A write comes. True: it is new; the caller logs it, and then calls End. False: it is here
  // already, and `done` was taken and is called with its answer, perhaps at once.
  [[nodiscard]] bool Begin(const Name& name, Done* done) { return !Join(name, done, /*add=*/true); }
  // Somebody asks whether it came. True: it did, and `done` was taken as above.
  [[nodiscard]] bool Await(const Name& name, Done* done) { return Join(name, done, /*add=*/false); }

  // Answers all who wait for it. One that was refused is forgotten.
  void End(const Name& name, const internal::v1::OwnerAnswer& answer) {
    for (Done& done : TakeWaiting(name, answer)) {
      done(internal::v1::OwnerAnswer(answer));
    }
  }

 private:
  static constexpr size_t kKeptMax = 16'384;

  struct Write {
    bool stored = false;
    Version version{};  // what was there once it was stored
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
