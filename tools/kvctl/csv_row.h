// One row of CSV or TSV as its cells (RFC 4180, with any delimiter and any line end).
#ifndef TOOLS_KVCTL_CSV_ROW_H_
#define TOOLS_KVCTL_CSV_ROW_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/text_stream.h"

namespace quorate::kvctl {

struct CsvDialect {
  char delimiter = ',';
  bool skips_spaces = false;  // before a cell, as in "key, value"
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

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CSV_ROW_H_
