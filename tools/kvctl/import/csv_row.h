// Splits a row of CSV or TSV into cells (RFC 4180, with any delimiter and line ending).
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
  bool trims_spaces = false;     // after an unquoted cell, as in aligned columns
  bool has_backslashes = false;  // a backslash escapes the next character, as cqlsh writes
  bool no_quotes = false;
  bool is_csv = false;  // --format csv: honour quotes with any delimiter
};

struct CsvRow {
  static constexpr size_t kCellsMax = 16'384;  // the limit of spreadsheets

  std::vector<std::string> cells;
  size_t end = 0;  // the offset after the line ending, in the stream's buffer

  [[nodiscard]] bool IsBlank() const;
};

// Parses the row at offset `begin` of the buffer without consuming it. A quote is special only at
// the start of a cell. An unclosed quote, or text after a closing one, is INVALID_ARGUMENT.
absl::StatusOr<CsvRow> PeekCsvRow(TextStream* text, size_t begin, CsvDialect dialect);

// Evidence that a cell was written with backslash escapes. A lone quote or backslash gives kNone,
// because such a writer would have escaped it.
enum class BackslashSigns : uint8_t { kNone, kEscapes, kBeforeQuotes };
[[nodiscard]] BackslashSigns BackslashSignsIn(std::string_view cell);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_CSV_ROW_H_
