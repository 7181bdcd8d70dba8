// One row of CSV or TSV as its cells (RFC 4180, with any delimiter and any line end).
#ifndef TOOLS_KVCTL_IMPORT_CSV_ROW_H_
#define TOOLS_KVCTL_IMPORT_CSV_ROW_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/import/text_stream.h"

namespace quorate::kvctl {

struct CsvDialect {
  char delimiter = ',';
  bool skips_spaces = false;     // before a cell, as in "key, value"
  bool trims_spaces = false;     // behind a cell without quotes, as in aligned columns
  bool has_backslashes = false;  // a backslash escapes the next character, as cqlsh writes
  bool no_quotes = false;
  bool is_csv = false;  // the user has said so: quotes count, whatever the delimiter
};

struct CsvRow {
  static constexpr size_t kCellsMax = 16'384;  // as a spreadsheet's

  std::vector<std::string> cells;
  size_t end = 0;  // behind its line end, in what the text holds

  [[nodiscard]] bool IsBlank() const;
};

// The row that begins at `begin` of what the text holds, of which nothing is taken. A quote counts
// only at the beginning of a cell. INVALID_ARGUMENT: one is not closed, or something follows it.
absl::StatusOr<CsvRow> LookAtCsvRow(TextStream* text, size_t begin, CsvDialect dialect);

// What suggests that a cell's writer escaped with backslashes. kNone also where a quote or a
// backslash stands alone, which such a writer would not leave.
enum class BackslashSigns : uint8_t { kNone, kEscapes, kBeforeQuotes };
[[nodiscard]] BackslashSigns BackslashSignsIn(std::string_view cell);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_CSV_ROW_H_
