#ifndef SERVER_FRONT_RESP_REPLY_MERGER_H_
#define SERVER_FRONT_RESP_REPLY_MERGER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::resp {

// Makes one reply of those that several partitions gave to one command. Integers add up, arrays are
// joined, and of anything else the first that is not null stands.
class ReplyMerger {
 public:
  void Add(std::string_view part);
  // Returns the reply, and forgets the parts. A write of which only some parts failed is UNKNOWN.
  [[nodiscard]] std::string Take(bool writes);

  [[nodiscard]] bool empty() const { return type_ == 0 && error_.empty(); }
  [[nodiscard]] size_t bytes() const { return body_.size(); }

 private:
  char type_ = 0;  // of the parts that succeeded
  int64_t sum_ = 0;
  std::string body_;
  std::string error_;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_REPLY_MERGER_H_
