#ifndef TOOLS_KVCTL_OUTPUT_TABLE_H_
#define TOOLS_KVCTL_OUTPUT_TABLE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::kvctl {

// Formats rows as text. Every row has as many cells as there are columns.
class Table {
 public:
  // A row's severity, which chooses its colour.
  enum class Mark : uint8_t { kNone, kWarning, kBad };

  explicit Table(std::vector<std::string> columns) : columns_(std::move(columns)) {}

  [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }
  void Add(std::vector<std::string> row, Mark mark = Mark::kNone) {
    rows_.push_back(std::move(row));
    marks_.push_back(mark);
  }
  // Returns a copy with a new first column that holds `value` in every row.
  [[nodiscard]] Table WithFirst(const std::string& column, const std::string& value) const;

  // Returns a copy that drops the `spare` columns, in order, until it fits a terminal.
  [[nodiscard]] Table Fitted(const std::vector<std::string>& spare) const;
  [[nodiscard]] Table Without(const std::string& column) const;

  // For a terminal: aligned, two spaces between columns, head in capitals. Line ends and tabs in
  // cells are shown as "\n" and "\t". `colour`: marked rows are coloured.
  [[nodiscard]] std::string Aligned(bool colour = false) const;
  // Separates cells with tabs, without padding, and escapes them as Aligned does.
  [[nodiscard]] std::string Tabbed(bool head) const;
  // RFC 4180.
  [[nodiscard]] std::string Csv(bool head = true) const;
  // Puts an apostrophe before each cell that IsFormula. Returns whether there was one.
  bool GuardFormulas();

 private:
  std::vector<std::string> columns_;
  std::vector<std::vector<std::string>> rows_;
  std::vector<Mark> marks_;  // parallel to rows_
};

// Whether a cell begins with a character that starts a formula in some spreadsheet.
[[nodiscard]] bool BeginsAsFormula(std::string_view cell);
// The same, but not for a number or a sign alone, which a spreadsheet does not run.
[[nodiscard]] bool IsFormula(std::string_view cell);

// Formats one row as Table::Csv does.
[[nodiscard]] std::string CsvLine(const std::vector<std::string>& cells);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_TABLE_H_
