// The changes of keys, as they happen.
//
//   for (const auto& event : keyspace.Watch({.prefix = "config/"})) {
//     if (!event.ok()) return event.status();
//     Use(event->kind, event->key, event->value);
//   }
#ifndef QUORATE_WATCH_H_
#define QUORATE_WATCH_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "quorate/result.h"

namespace quorate::client {

class ClientCore;
class Keyspace;
class WatchCall;

// The keys to watch. If all fields are empty, that is the whole keyspace.
struct WatchRange {
  std::string key{};          // a single key; excludes the other fields
  std::string prefix{};       // excludes begin and end
  std::string begin{};        // inclusive
  std::string end{};          // exclusive; empty: to the end
  std::string routing_key{};  // only keys with this routing key, which share a partition
};

struct WatchOptions {
  // Skips the current state and starts with kReady. Writes that begin after it are reported.
  bool from_now = false;
  // Resumes after the update that carried this token, from any client's watch of the same keys.
  std::string resume_token{};
  // If changes are no longer retained, fails with ExactReason::kChangesGone instead of a kReset.
  bool fail_on_gap = false;
  // Events carry no values.
  bool keys_only = false;
  // The watch fails if no node serves it for this long, counted from its start or from when it
  // noticed the loss of its node. If unset, it retries forever.
  std::optional<std::chrono::nanoseconds> give_up_after{};
};

// To mirror the watched keys, clear the copy on kReset, store on kPresent and kPut, and erase on
// kDelete and kExpire. It is complete from kReady on. Unknown kinds from newer nodes are skipped.
struct WatchEvent {
  enum class Kind : uint8_t {
    kPut,      // a put or an increment; touches are not reported
    kDelete,   // an existing key was deleted
    kExpire,   // the key's ttl ran out
    kPresent,  // part of the present state; later changes of it may come before kReady
    kReady,    // the present state is complete, or a watch from now has begun
    kReset,    // changes were missed: discard all keys. The current state follows, then kReady
  };

  Kind kind = Kind::kPut;  // kReady and kReset set no other field
  std::string key{};
  std::string value{};  // kPut and kPresent
  // The version of the value or its removal. One partition's changes arrive in version order.
  Version version{};
  uint32_t partition = 0;
  // kPresent: the partition's last version when it was read. Later changes have higher ones.
  Version as_of{};

  friend bool operator==(const WatchEvent&, const WatchEvent&) = default;
};

// Zero or more events. An update arrives at least every 5 s while a node serves the watch. The
// writes of an atomic batch arrive in one update. If it is not ok(), the watch has ended.
struct WatchUpdate : Result {
  std::vector<WatchEvent> events{};
  // An opaque token that covers all events up to and including these. The last update has one too.
  std::string resume_token{};
  // Partitions that cannot be served at the moment. Their changes come later.
  std::vector<uint32_t> stalled_partitions{};
};

// A blocking watch, created by Keyspace::Watch. It starts at the first read and does not read
// ahead. If its node fails, it resumes at another, with no duplicates and no silent loss.
// Destroying it cancels it.
//
// Only Cancel is thread-safe. If it outlives its Client, it ends with kCancelled.
class Watch {
 public:
  // Iterates over the events, and blocks when dereferenced. The error that ends the watch is the
  // last element, and using it as an event aborts the program with its message. The base class
  // supplies the difference type.
  class Iterator : public std::incrementable_traits<char*> {
   public:
    using value_type = absl::StatusOr<WatchEvent>;

    // May be moved from.
    value_type& operator*() const { return watch_->Element(); }
    value_type* operator->() const { return &**this; }
    Iterator& operator++() {
      watch_->Advance();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t /*end*/) const {
      return watch_->failed_ && !watch_->element_;
    }

   private:
    friend class Watch;
    explicit Iterator(Watch* watch) : watch_(watch) {}

    Watch* watch_;
  };

  // A default-constructed or moved-from watch behaves as cancelled.
  Watch() = default;
  ~Watch() { Cancel(); }
  Watch(Watch&& other) noexcept = default;
  Watch& operator=(Watch&& other) noexcept;

  // Waits for the next update. After the watch ends, it returns the last one again. Inside a
  // handler of its own Client it fails with kRefused, which does not end the watch.
  [[nodiscard]] WatchUpdate Next();
  // Like Next, but returns nullopt after `timeout`. A later update is kept for the next call.
  [[nodiscard]] std::optional<WatchUpdate> NextFor(std::chrono::nanoseconds timeout);
  // Ends the watch and any blocked call with kCancelled. It is thread-safe and idempotent.
  void Cancel();

  // A second loop, or Next, resumes after the last event that was dereferenced.
  [[nodiscard]] Iterator begin();
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

  // Returns the token of the last fully consumed update, or else the one in the options. To resume
  // from it, discard the kPresent events seen since: a deletion of those keys could go unreported.
  [[nodiscard]] const std::string& resume_token() const { return resume_token_; }
  // Returns the result of the last update that a loop read, which has the reason after an error.
  [[nodiscard]] const Result& result() const { return update_; }

 private:
  friend class Keyspace;
  class Inbox;

  Watch(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call,
        std::string resume_token);
  absl::StatusOr<WatchEvent>& Element();
  void Advance();

  std::shared_ptr<Inbox> inbox_;
  std::string resume_token_;
  // The update being iterated. Its events from `next_` on have not been returned yet.
  WatchUpdate update_;
  size_t next_ = 0;
  std::optional<absl::StatusOr<WatchEvent>> element_;  // unset until dereferenced
  bool failed_ = false;                                // the loop was given an error
};

// A watch that delivers to a callback, created by Keyspace::WatchAsync. The callback follows the
// rules of Handler, but runs once per update, and the next update is read only after it returns. An
// update that is not ok() is the last. Destroying the subscription cancels it.
class Subscription {
 public:
  // Creates an empty subscription, like a moved-from one.
  Subscription() = default;
  ~Subscription() { Cancel(); }
  Subscription(Subscription&& other) noexcept = default;
  Subscription& operator=(Subscription&& other) noexcept;

  // After this returns, the callback is not running and never runs again, not even to report the
  // cancellation. Unless called from the callback, it waits for a running one: hold no lock that
  // the callback takes, and do not let two callbacks cancel each other. Thread-safe and idempotent.
  void Cancel();

 private:
  friend class Keyspace;
  class Feed;

  Subscription(std::shared_ptr<ClientCore> core, std::shared_ptr<WatchCall> call,
               absl::AnyInvocable<void(WatchUpdate)> callback);

  std::shared_ptr<Feed> feed_;
};

// "put", "delete", "expire", "present", "ready", "reset".
std::string PrintedText(WatchEvent::Kind kind);

}  // namespace quorate::client

#endif  // QUORATE_WATCH_H_
