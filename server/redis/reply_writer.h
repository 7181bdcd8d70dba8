#ifndef SERVER_REDIS_REPLY_WRITER_H_
#define SERVER_REDIS_REPLY_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace quorate::redis {

// Appends replies to a string, in RESP2 or RESP3. In RESP2, the newer types take the form that
// Redis gives them. One thread uses the object.
class ReplyWriter {
 public:
  ReplyWriter(std::string* out, bool resp3) : out_(out), resp3_(resp3) {}

  void Ok() { Raw("+OK\r\n"); }
  // These two replace line breaks by spaces. An error begins with its code, as in "ERR syntax
  // error".
  void Simple(std::string_view text);
  void Error(std::string_view text);
  void Error(const absl::Status& error) {
    Error(std::string_view(error.message().data(), error.message().size()));
  }
  void Integer(int64_t number);
  void Bulk(std::string_view bytes);
  void Null();
  void NullArray();
  void Boolean(bool value);
  void Double(double value);
  void BigNumber(std::string_view digits);
  void Verbatim(std::string_view text, std::string_view format = "txt");
  // These begin a collection, whose elements follow.
  void Array(size_t elements);
  void Set(size_t elements);
  void Map(size_t pairs);
  // Appends replies that are already encoded.
  void Raw(std::string_view encoded) { out_->append(encoded); }

  [[nodiscard]] bool resp3() const { return resp3_; }
  [[nodiscard]] size_t size() const { return out_->size(); }

 private:
  void Line(char type, std::string_view text);
  void Number(char type, int64_t number);

  std::string* out_;
  bool resp3_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_REPLY_WRITER_H_
