#ifndef TOOLS_MAN_ROFF_H_
#define TOOLS_MAN_ROFF_H_

#include <string>
#include <string_view>

namespace quorate::man {

// Builds a manual page in roff's man macros. All text is escaped, so none is read as markup.
class RoffPage {
 public:
  RoffPage(std::string_view name, int section, std::string_view version, std::string_view summary);

  void Section(std::string_view title);
  void Subsection(std::string_view title);
  void Paragraph(std::string_view text);
  // Adds a term with its indented description.
  void Item(std::string_view term, std::string_view text);
  // Adds preformatted text.
  void Literal(std::string_view text);

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  void Break();
  void Line(std::string_view text);

  std::string text_;
  bool after_title_ = false;  // a title implies a break, and linters warn about a second
};

}  // namespace quorate::man

#endif  // TOOLS_MAN_ROFF_H_
