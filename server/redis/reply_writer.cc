#include "server/redis/reply_writer.h"

#include <charconv>

#include "fmt/format.h"

namespace quorate::redis {

void ReplyWriter::Line(char type, std::string_view text) {
  out_->push_back(type);
  for (const char byte : text) {
    out_->push_back(byte == '\r' || byte == '\n' ? ' ' : byte);
  }
  Raw("\r\n");
}

void ReplyWriter::Number(char type, int64_t number) {
  char line[24] = {type};
  char* end = std::to_chars(line + 1, line + sizeof(line) - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  Raw({line, end});
}

void ReplyWriter::Simple(std::string_view text) { Line('+', text); }

void ReplyWriter::Error(std::string_view text) { Line('-', text); }

void ReplyWriter::Integer(int64_t number) { Number(':', number); }

void ReplyWriter::Bulk(std::string_view bytes) {
  Number('$', std::ssize(bytes));
  // Otherwise the line's end would copy a large value again, into twice the memory.
  out_->reserve(size() + bytes.size() + 2);
  Raw(bytes);
  Raw("\r\n");
}

void ReplyWriter::Null() { Raw(resp3_ ? "_\r\n" : "$-1\r\n"); }

void ReplyWriter::NullArray() { Raw(resp3_ ? "_\r\n" : "*-1\r\n"); }

void ReplyWriter::Boolean(bool value) {
  resp3_ ? Line('#', value ? "t" : "f") : Integer(value ? 1 : 0);
}

void ReplyWriter::Double(double value) {
  const std::string text = fmt::format("{:.17g}", value);
  resp3_ ? Line(',', text) : Bulk(text);
}

void ReplyWriter::BigNumber(std::string_view digits) { resp3_ ? Line('(', digits) : Bulk(digits); }

void ReplyWriter::Verbatim(std::string_view text, std::string_view format) {
  if (!resp3_) {
    return Bulk(text);
  }
  std::string label = "   :";
  format.copy(label.data(), label.size() - 1);
  Number('=', std::ssize(label) + std::ssize(text));
  Raw(label);
  Raw(text);
  Raw("\r\n");
}

void ReplyWriter::Array(size_t elements) { Number('*', static_cast<int64_t>(elements)); }

void ReplyWriter::Set(size_t elements) {
  Number(resp3_ ? '~' : '*', static_cast<int64_t>(elements));
}

void ReplyWriter::Map(size_t pairs) {
  resp3_ ? Number('%', static_cast<int64_t>(pairs)) : Array(2 * pairs);
}

}  // namespace quorate::redis
