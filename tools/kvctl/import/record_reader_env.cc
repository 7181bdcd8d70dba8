// RecordReader: .env files. They have no standard; this reads what the common loaders agree on.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "tools/kvctl/import/record_reader.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

class EnvReader final : public RecordReader {
 public:
  EnvReader(TextStream* text, InputFormat form) : RecordReader(text), form_(std::move(form)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    while (text_->SkipSpace() == '#') {
      TakeUpTo("\r\n");
    }
    if (!text_->Has(1)) {
      return std::nullopt;
    }
    line_ = text_->line();
    const std::string before = TakeUpTo("=\r\n");
    std::string_view name = TrimBlanks(before);
    if (name.starts_with("export ") || name.starts_with("export\t")) {
      name = TrimBlanks(name.substr(name.find_first_of(" \t")));
    }
    if (text_->Peek() != '=' || name.find_first_of(" \t") != std::string_view::npos) {
      return absl::InvalidArgumentError("it is neither NAME=VALUE nor a comment");
    }
    text_->Take(1);
    ASSIGN_OR_RETURN(auto value, form_.no_quotes ? TakeUpTo("\r\n") : TakeValue());
    if (form_.encoding != kBinaryEncoding && !(IsUtf8(name) && IsUtf8(value))) {
      return NotUtf8Error();
    }
    return Record{.key = std::string(name), .value = std::move(value)};
  }

 private:
  // Leaves the byte that ends the text.
  std::string TakeUpTo(std::string_view ends) {
    size_t size = 0;
    while (text_->Has(size + 1) && ends.find(text_->held()[size]) == std::string_view::npos) {
      ++size;
    }
    return std::string(text_->Take(size));
  }

  absl::StatusOr<std::string> TakeValue() {
    bool is_behind_blank = false;
    for (; text_->Peek() == ' ' || text_->Peek() == '\t'; is_behind_blank = true) {
      text_->Take(1);
    }
    const int quote = text_->Peek();
    if (quote != '"' && quote != '\'') {
      return PlainValue((is_behind_blank ? " " : "") + TakeUpTo("\r\n"));
    }
    auto value = TakeQuoted(static_cast<char>(quote));
    const std::string rest = TakeUpTo("\r\n");
    if (value.ok() && !TrimBlanks(rest).empty() && !TrimBlanks(rest).starts_with('#')) {
      return absl::InvalidArgumentError(
          "the value goes on after its closing quote; if quotes are part of it, say --no-quotes");
    }
    return value;
  }

  std::string PlainValue(std::string_view text) {
    const size_t comment = std::min(text.find(" #"), text.find("\t#"));
    if (comment != std::string_view::npos) {
      NoteFirstLine("a # after a space starts a comment; --no-quotes keeps it in the value");
    }
    const std::string_view value = TrimBlanks(text.substr(0, comment));
    NoteVariables(value);
    return std::string(value);
  }

  // Single quotes keep every byte. Both kinds may span lines.
  absl::StatusOr<std::string> TakeQuoted(char quote) {
    constexpr std::string_view kEscapes = "\"\\$nrt";
    std::string value;
    for (size_t at = 1; text_->Has(at + 1); ++at) {
      const char byte = text_->held()[at];
      if (byte == quote) {
        const std::string_view written = text_->Take(at + 1);
        NoteVariables(quote == '"' ? written : "");
        return value;
      }
      const bool is_escape = quote == '"' && byte == '\\' && text_->Has(at + 2) &&
                             kEscapes.contains(text_->held()[at + 1]);
      if (is_escape) {
        NoteFirstLine("a backslash in double quotes is an escape; single quotes keep it");
      }
      value += is_escape ? UnescapedByte(text_->held()[++at]) : byte;
    }
    return absl::InvalidArgumentError(
        "the value begins with a quote that is never closed; if quotes are part of it, say "
        "--no-quotes");
  }

  void NoteVariables(std::string_view written) {
    if (written.contains("${")) {
      NoteFirstLine("${NAME} is stored as it stands; variables are not expanded");
    }
  }

  const InputFormat form_;
};

}  // namespace

std::unique_ptr<RecordReader> EnvRecordReader(TextStream* text, const InputFormat& form) {
  return std::make_unique<EnvReader>(text, form);
}

}  // namespace quorate::kvctl
