#ifndef SERVER_FRONT_RESP_PUSH_QUEUE_H_
#define SERVER_FRONT_RESP_PUSH_QUEUE_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <string>

#include "server/runtime/metrics.h"

namespace quorate::resp {

// The messages that one subscriber has not been sent yet, and the replies between them. Queues
// share the bytes of a message. The MessageHub owns it, and uses it under its lock.
class PushQueue {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  // `total` counts the memory of all queues, and must outlive them and their Bytes.
  explicit PushQueue(Gauge* total) : total_(total) {}
  ~PushQueue() { Clear(); }
  PushQueue(const PushQueue&) = delete;
  PushQueue& operator=(const PushQueue&) = delete;

  [[nodiscard]] static Bytes Share(std::string bytes, Gauge* total);

  // `head` lacks the first byte, which depends on the protocol.
  void AddMessage(bool resp3, Bytes head, Bytes body);
  void AddReply(std::string encoded);
  // Moves up to `bytes_max` to the empty `out`. Returns how many replies that completes.
  size_t Read(size_t bytes_max, std::string* out);
  // If an item was read in part, the queue stays in_item().
  void Clear();

  // Counts shared bytes in full.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] bool in_item() const { return offset_ != 0; }

 private:
  struct Item {
    const char* type = "";
    Bytes head{};  // null in a reply
    Bytes body{};

    [[nodiscard]] size_t size() const { return (head ? 1 + head->size() : 0) + body->size(); }
  };

  void Add(Item item);
  void Pop();

  Gauge* const total_;
  std::deque<Item> items_;
  size_t offset_ = 0;  // in the first item
  size_t bytes_ = 0;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_PUSH_QUEUE_H_
