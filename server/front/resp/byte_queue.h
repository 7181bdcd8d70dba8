#ifndef SERVER_FRONT_RESP_BYTE_QUEUE_H_
#define SERVER_FRONT_RESP_BYTE_QUEUE_H_

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

namespace quorate::resp {

// A queue of bytes that frees its memory as it drains. One thread uses it.
class ByteQueue {
 public:
  void Append(std::string_view bytes) {
    size_ += bytes.size();
    while (!bytes.empty()) {
      if (chunks_.empty() || chunks_.back().size() == kChunkBytes) {
        chunks_.emplace_back();
      }
      const std::string_view part = bytes.substr(0, kChunkBytes - chunks_.back().size());
      chunks_.back().append(part);
      bytes.remove_prefix(part.size());
    }
  }
  // Returns some of the first bytes, and none only if the queue is empty.
  [[nodiscard]] std::string_view front() const {
    return chunks_.empty() ? std::string_view() : std::string_view(chunks_.front()).substr(taken_);
  }
  // Removes at most what front() returned.
  void Remove(size_t bytes) {
    size_ -= bytes;
    taken_ += bytes;
    if (!chunks_.empty() && taken_ == chunks_.front().size()) {
      chunks_.pop_front();
      taken_ = 0;
    }
  }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  static constexpr size_t kChunkBytes = size_t{64} << 10;

  std::list<std::string> chunks_;
  size_t taken_ = 0;  // of the first chunk
  size_t size_ = 0;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_BYTE_QUEUE_H_
