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

// Which keys. All empty: the whole keyspace.
struct WatchRange {
  std::string key{};          // only this one; excludes the others
  std::string prefix{};       // excludes begin and end
  std::string begin{};        // inclusive
  std::string end{};          // exclusive; empty: to the end
  std::string routing_key{};  // only keys with this one, which are of one partition
};

struct WatchOptions {
  // Begins with kReady, without the present state. Writes that begin behind that event are told.
  bool from_now = false;
  // Goes on behind the update that brought it, in a watch of the same keys; of any client.
  std::string resume_token{};
  // Where changes are not kept any more, the watch ends with ExactReason::kChangesGone instead of
  // telling kReset.
  bool fail_on_gap = false;
  // Events carry no values.
  bool keys_only = false;
  // The watch ends with an error when no node has served it for so long, counted from its start or
  // from when the loss of its node was noticed. Unset: it is tried for ever.
  std::optional<std::chrono::nanoseconds> give_up_after{};
};

// A copy of the watched keys is right if it is emptied at kReset, takes kPresent and kPut, and
// drops kDelete and kExpire; it is whole from kReady on. Kinds that only later nodes know are left
// out.
struct WatchEvent {
  enum class Kind : uint8_t {
    kPut,      // by a put or an increment; touches are not told
    kDelete,   // of a key that was there
    kExpire,   // its time was up
    kPresent,  // part of the present state; later changes of it may come before kReady
    kReady,    // the present state is complete, or a watch from now has begun
    kReset,    // changes are missing: forget all. The present state follows, then kReady
  };

  Kind kind = Kind::kPut;  // kReady and kReset have nothing else
  std::string key{};
  std::string value{};  // kPut and kPresent
  // Of the value or its removal. The changes of one partition come in this order.
  Version version{};
  uint32_t partition = 0;
  // kPresent: the partition's last version when it was read. Later changes have higher ones.
  Version as_of{};

  friend bool operator==(const WatchEvent&, const WatchEvent&) = default;
};

// Some events, or none: one comes at least every 5 s while a node serves the watch. The writes of
// an atomic batch come in one. Not ok(): the watch has ended.
struct WatchUpdate : Result {
  std::vector<WatchEvent> events{};
  // Stands for all events so far, these included; at the end too. Opaque bytes.
  std::string resume_token{};
  // Partitions that cannot be served at the moment. Their changes come later.
  std::vector<uint32_t> stalled_partitions{};
};

// A watch that is read by blocking calls; made by Keyspace::Watch. It begins when it is first read,
// and is read no further than it is asked for. Where a node fails, it goes on at another one; no
// event is lost untold or comes twice by that. Destroying it cancels it.
//
// One thread at a time, but for Cancel. It may outlive its Client, and ends with kCancelled then.
class Watch {
 public:
  // Goes through the events. The error that ends the watch is one more element, the last; who uses
  // that as an event ends the program with its message. It is looking at an element that blocks.
  // The base gives it the difference type of pointers.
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

  // Of nothing, as one that was moved from: it is cancelled.
  Watch() = default;
  ~Watch() { Cancel(); }
  Watch(Watch&& other) noexcept = default;
  Watch& operator=(Watch&& other) noexcept;

  // Waits for the next update; behind the end, that comes again. In a handler of its own Client it
  // is refused (kRefused), which does not end the watch.
  [[nodiscard]] WatchUpdate Next();
  // The same for so long at most. Nothing: none has come; it is kept for the next call if it does.
  [[nodiscard]] std::optional<WatchUpdate> NextFor(std::chrono::nanoseconds timeout);
  // Ends the watch, and a call that waits, with kCancelled. Any thread; idempotent.
  void Cancel();

  // Another loop, or Next, goes on behind the last event that was looked at.
  [[nodiscard]] Iterator begin();
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

  // Of the last update that was handed out whole, else that of the options. Who resumes here must
  // forget kPresent events seen since: were such a key deleted meanwhile, that would not be told.
  [[nodiscard]] const std::string& resume_token() const { return resume_token_; }
  // Of the update that a loop has read last: behind an error, its reason.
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
  // What a loop is in. Its events from `next_` on were not handed out.
  WatchUpdate update_;
  size_t next_ = 0;
  std::optional<absl::StatusOr<WatchEvent>> element_;  // nothing: not looked at yet
  bool failed_ = false;                                // the loop was given an error
};

// A watch whose updates go to a callback; made by Keyspace::WatchAsync. The callback runs as a
// Handler does, but once for each update, one at a time; one that is not ok() is the last. The next
// update is read when it has returned. Destroying the subscription cancels it.
class Subscription {
 public:
  // Of nothing, as one that was moved from.
  Subscription() = default;
  ~Subscription() { Cancel(); }
  Subscription(Subscription&& other) noexcept = default;
  Subscription& operator=(Subscription&& other) noexcept;

  // When it returns the callback does not run, and never will again; it is not told of this. So it
  // waits for a call under way, unless that is the caller: hold no lock that the callback takes,
  // and let no two callbacks cancel each other. Any thread; idempotent.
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
