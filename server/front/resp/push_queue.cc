#include "server/front/resp/push_queue.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace quorate::resp {
namespace {

constexpr int64_t kPushItemBytes = 48;
constexpr size_t kSharedOverheadBytes = 96;

}  // namespace

PushQueue::Bytes PushQueue::Share(std::string bytes, Gauge* total) {
  bytes.shrink_to_fit();
  const auto memory = static_cast<int64_t>(kSharedOverheadBytes + bytes.size());
  total->Add(memory);
  return {new std::string(std::move(bytes)), [total, memory](const std::string* shared) {
            total->Add(-memory);
            delete shared;
          }};
}

void PushQueue::AddMessage(bool resp3, Bytes head, Bytes body) {
  Add({.type = resp3 ? ">" : "*", .head = std::move(head), .body = std::move(body)});
}

void PushQueue::AddReply(std::string encoded) { Add({.body = Share(std::move(encoded), total_)}); }

void PushQueue::Add(Item item) {
  total_->Add(kPushItemBytes);
  bytes_ += kPushItemBytes + item.size();
  items_.push_back(std::move(item));
}

void PushQueue::Pop() {
  total_->Add(-kPushItemBytes);
  bytes_ -= kPushItemBytes + items_.front().size();
  items_.pop_front();
}

size_t PushQueue::Read(size_t bytes_max, std::string* out) {
  size_t replies = 0;
  // It stops between items where it can, since only there the session's replies can go in.
  const size_t batch_bytes = in_item() ? 0 : bytes_max;
  while (!empty() && (out->empty() || out->size() + items_.front().size() <= batch_bytes)) {
    const Item& item = items_.front();
    const std::string_view head = item.head ? std::string_view(*item.head) : "";
    size_t skip = offset_;
    for (std::string_view part :
         {std::string_view(item.type), head, std::string_view(*item.body)}) {
      const size_t skipped = std::min(skip, part.size());
      skip -= skipped;
      part = part.substr(skipped, bytes_max - out->size());
      out->append(part);
      offset_ += part.size();
    }
    if (offset_ == item.size()) {
      replies += item.head ? 0 : 1;
      offset_ = 0;
      Pop();
    }
  }
  return replies;
}

void PushQueue::Clear() {
  while (!empty()) {
    Pop();
  }
}

}  // namespace quorate::resp
