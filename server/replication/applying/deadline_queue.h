#ifndef SERVER_REPLICATION_APPLYING_DEADLINE_QUEUE_H_
#define SERVER_REPLICATION_APPLYING_DEADLINE_QUEUE_H_

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "server/replication/applying/request.h"

namespace quorate {

// Holds every unfinished request of a worker in deadline order, so that none is left unanswered. A
// request leaves when it is answered, when its deadline passes, or when the worker closes.
//
// One Worker owns it and uses it on its loop only. Invariant: request.ticket.number != 0 exactly
// while the request is in the queue.
class DeadlineQueue {
 public:
  void Add(std::shared_ptr<OpenRequest> request) {
    request->ticket = {.when = request->deadline(), .number = ++last_number_};
    const auto ticket = request->ticket;
    requests_.emplace_hint(requests_.end(), ticket, std::move(request));
  }

  // Does nothing if the request is not in the queue.
  void Remove(OpenRequest& request) {
    if (request.ticket.number != 0) {
      requests_.erase(request.ticket);
      request.ticket = {};
    }
  }

  // Fails the request, whether or not it is in the queue.
  void Refuse(OpenRequest& request, const Refusal& refusal) {
    Remove(request);
    request.Refuse(refusal);
  }

  [[nodiscard]] std::optional<MonotonicTime> Earliest() const {
    if (requests_.empty()) {
      return std::nullopt;
    }
    return requests_.begin()->first.when;
  }

  // Removes and returns the requests whose deadline has passed, earliest first.
  [[nodiscard]] std::vector<std::shared_ptr<OpenRequest>> TakeDue(MonotonicTime now) {
    std::vector<std::shared_ptr<OpenRequest>> due;
    while (!requests_.empty() && requests_.begin()->first.when <= now) {
      TakeFirst(&due);
    }
    return due;
  }

  [[nodiscard]] std::vector<std::shared_ptr<OpenRequest>> TakeAll() {
    std::vector<std::shared_ptr<OpenRequest>> all;
    while (!requests_.empty()) {
      TakeFirst(&all);
    }
    return all;
  }

  [[nodiscard]] size_t size() const { return requests_.size(); }

 private:
  void TakeFirst(std::vector<std::shared_ptr<OpenRequest>>* to) {
    const auto first = requests_.begin();
    first->second->ticket = {};
    to->push_back(std::move(first->second));
    requests_.erase(first);
  }

  absl::btree_map<OpenRequest::DeadlineTicket, std::shared_ptr<OpenRequest>> requests_;
  uint64_t last_number_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_DEADLINE_QUEUE_H_
