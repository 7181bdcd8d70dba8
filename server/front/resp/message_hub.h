#ifndef SERVER_FRONT_RESP_MESSAGE_HUB_H_
#define SERVER_FRONT_RESP_MESSAGE_HUB_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "common/mutex.h"
#include "server/cluster/state/cluster_view.h"
#include "server/front/resp/channel_table.h"
#include "server/front/resp/client_state.h"
#include "server/front/resp/push_queue.h"

namespace quorate::resp {

// Each message is matched against all distinct patterns of its keyspace at this node.
inline constexpr size_t kPatternsMax = 4096;

// Holds one watch for each keyspace with subscribers at a port, and deals its messages out to their
// queues. That happens in short slices, on the loop of the first subscriber.
//
// Invariant: between the confirmations of SUBSCRIBE and UNSUBSCRIBE, a queue gets each matching
// message of the watch, in order. A member for which that fails is closed, and gets nothing more.
//
// The port owns it. It is thread-safe. All members must be removed before any of their loops ends.
class MessageHub {
 public:
  enum class Cause : uint8_t { kSlow, kPattern, kAccess, kWatch };
  // What Read has found.
  struct Progress {
    size_t replies = 0;    // that it has completed
    bool in_item = false;  // the bytes so far end within a message or reply
    bool more = false;
    bool closed = false;
  };

  // The pointers outlive it.
  struct Parts {
    const Clock* clock;
    WatchService* watches;
    std::function<std::shared_ptr<const ClusterView>()> view;
    MetricsRegistry* registry;
    Gauge* queued_bytes;
    Gauge* key_bytes;
    size_t bytes_max;  // of each gauge; one member may have a quarter
  };

  explicit MessageHub(Parts parts);

  // `wake` must only post. It runs when Read or Subscribe should be called again.
  void Add(uint64_t id, Executor* loop, std::function<void()> wake);
  void Remove(uint64_t id);

  // These two update the client's counts, and queue their confirmations as one reply. After an
  // error, whose message is the reply, Subscribe has changed nothing. It returns false while the
  // watch is not ready. An empty `keyspace` has no messages.
  absl::StatusOr<bool> Subscribe(ClientState* client, const std::string& keyspace,
                                 std::string_view command, redis::Arguments names);
  void Unsubscribe(ClientState* client, std::string_view command, redis::Arguments names);
  // Returns whether a SUBSCRIBE waits for a watch that has only just been opened.
  [[nodiscard]] bool IsStarting(const std::string& keyspace);
  // Ends all subscriptions without a confirmation.
  void Leave(uint64_t id);
  void Close(uint64_t id, Cause cause);

  // Queues a reply behind the waiting messages. Returns false, instead, if nothing waits.
  bool QueueReply(const ClientState& client, std::string_view encoded);
  // Queues a message of the node's own, if the member has subscribed to the channel.
  void Notify(uint64_t id, std::string_view channel, std::string_view text);
  // Moves the next bytes to the empty `out`, unless that is null.
  Progress Read(uint64_t id, std::string* out);
  // `visit` runs under the lock.
  void Inspect(const std::string& keyspace, absl::FunctionRef<void(const ChannelTable&)> visit);

 private:
  struct Feed;
  struct Member {
    explicit Member(Gauge* total) : queue(total) {}

    uint64_t id = 0;
    Executor* loop = nullptr;
    std::function<void()> wake;
    Feed* feed = nullptr;  // not null while it has keys
    std::set<std::string> keys;
    size_t key_bytes = 0;
    absl::Status refusal;  // for the SUBSCRIBE that waits
    PushQueue queue;
    bool resp3 = false;
    bool closed = false;
  };

  void Join(Member& member, const std::string& keyspace) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status CheckRoom(const Member& member, redis::ChannelKind kind,
                         redis::Arguments names) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool RemoveKey(Member& member, const std::string& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // A feed ends with its last member.
  void Detach(Member& member) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CloseMember(Member& member, Cause cause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddReply(Member& member, std::string encoded) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Closes the slowest members while all queues together are too large.
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void AskForMore(Feed& feed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the task that deals out the events from `next` on.
  Task Slice(std::weak_ptr<Feed> weak, absl::StatusOr<kv::v1::WatchResponse> response, int next);
  void DealOut(Feed& feed, kv::v1::WatchResponse response, int next)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the steps that it took.
  size_t Deliver(Feed& feed, const kv::v1::WatchEvent& event) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WakeAll(const Feed& feed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void End(Feed& feed, const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Parts parts_;
  const size_t member_bytes_max_ = parts_.bytes_max / 4;
  std::map<Cause, Counter*> closed_;

  Mutex mutex_;
  std::map<uint64_t, Member> members_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::shared_ptr<Feed>> feeds_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_MESSAGE_HUB_H_
