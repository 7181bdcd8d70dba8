#ifndef SERVER_FRONT_RESP_PIPELINE_H_
#define SERVER_FRONT_RESP_PIPELINE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/front/resp/byte_queue.h"
#include "server/front/resp/request_lane.h"

namespace quorate::resp {

// The commands that a session has taken, and not yet answered. Each partition gets its own through
// a RequestLane, at the same time as the others, and the replies go out in order. Once a request
// has left, no command is added until all are answered.
//
// The session owns it, and uses it on its loop.
class Pipeline {
 public:
  using WatchedKeys = RequestLane::WatchedKeys;

  // What is known of a command before it runs.
  struct Pending {
    internal::v1::RedisAccess access = internal::v1::REDIS_ACCESS_READ;
    bool watches = false;
    bool may_block = false;
    bool continues = false;                 // the next one is a part of the same client command
    std::unique_ptr<ClientState> client{};  // EXEC: the state if it succeeds; null: unchanged
  };
  // The session.
  class Owner : public RequestLane::Listener {
   public:
    // Sees each reply before it joins the output.
    virtual void OnReply(const Pending& pending, std::string_view reply) = 0;
  };
  // All of them outlive it.
  struct Parts {
    Port* port;
    Executor* loop;
    ClientState* client;
    ByteQueue* output;
    Owner* owner;
  };

  explicit Pipeline(Parts parts) : parts_(parts) {}

  // Sets the number of partitions for the next commands. It has no effect unless this is empty.
  void SetPartitions(uint32_t partitions) { partitions_ = empty() ? partitions : partitions_; }
  // Takes the content of `command`.
  void Add(internal::v1::RedisCommand& command, Pending pending, size_t bytes, bool linearizable);
  // Adds a reply of the session's own, behind those of all commands so far.
  void Answer(std::string_view encoded);
  void Seal() { sealed_ = !empty(); }
  // See RequestLane.
  void Advance();
  void Stop();
  void EndInput();
  void Unblock(bool with_error);
  // Forgets all commands without a reply.
  void Drop();

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] bool sealed() const { return sealed_; }
  [[nodiscard]] size_t command_bytes() const { return command_bytes_; }
  [[nodiscard]] size_t ReplyBytes() const;
  [[nodiscard]] size_t RequestsInFlight() const;

 private:
  struct Entry {
    Pending pending;
    RequestLane* lane = nullptr;
    std::string early_reply{};    // if it came before that of an earlier command
    std::string later_replies{};  // the session's own, up to the next command
  };

  void TakeReplyTo(size_t place, std::string_view reply);
  void WriteNext(std::string_view reply);
  void Clear();

  const Parts parts_;
  uint32_t partitions_ = 1;
  std::map<uint32_t, RequestLane> lanes_;  // by partition
  std::vector<Entry> entries_;
  size_t answered_ = 0;
  size_t command_bytes_ = 0;
  size_t early_bytes_ = 0;
  bool sealed_ = false;
  ReplyMerger parts_of_reply_;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_PIPELINE_H_
