#ifndef RAFT_OUTBOX_H_
#define RAFT_OUTBOX_H_

#include <vector>

#include "raft/message.h"
#include "raft/ready.h"
#include "raft/types.h"

namespace quorate::raft {

// Queues outgoing messages. A message waits for the disk if a crash could undo what it reports: a
// requested or granted vote, an accepted append, or a term that is not yet durable. All others can
// be sent immediately. Owned by NextReady; same thread.
class Outbox {
 public:
  void Send(Message message, Term durable_term);
  [[nodiscard]] bool empty() const { return immediate_.empty() && after_persist_.empty(); }
  // These two cover only the messages that need not wait for the disk.
  [[nodiscard]] bool HasImmediate() const { return !immediate_.empty(); }
  void MoveImmediate(Ready* ready);
  // Moves all messages into `ready`, whose entries and hard state must already be set. `disk_idle`
  // says that all earlier Readys are durable.
  void MoveTo(Ready* ready, bool disk_idle);

 private:
  std::vector<Message> immediate_;
  std::vector<Message> after_persist_;
};

}  // namespace quorate::raft

#endif  // RAFT_OUTBOX_H_
