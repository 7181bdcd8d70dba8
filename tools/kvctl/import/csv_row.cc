#include "tools/kvctl/import/csv_row.h"

#include <algorithm>
#include <string_view>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// *at is at the opening quote, and then behind the closing one.
absl::Status ReadQuotedCell(TextStream* text, size_t* at, std::string* cell) {
  for (++*at; text->Has(*at + 1);) {
    const std::string_view rest = text->held().substr(*at);
    const size_t quote = rest.find('"');
    cell->append(rest.substr(0, quote));
    *at += std::min(quote, rest.size() - 1) + 1;
    if (quote == std::string_view::npos) {
      continue;
    }
    if (!text->Has(*at + 1) || text->held()[*at] != '"') {
      return absl::OkStatus();
    }
    *cell += '"';
    ++*at;
  }
  return absl::InvalidArgumentError(
      "a cell begins with a quote that is never closed; if quotes mean nothing, say --no-quotes, "
      "and if backslashes escape them, --format cqlsh");
}

// *at is behind a backslash, and then behind the escape. cqlsh shows control characters as Python
// does.
std::string ReadEscape(TextStream* text, size_t* at) {
  const char byte = text->held()[(*at)++];
  if (byte == 'x' && text->Has(*at + 2)) {
    if (const auto code = FromHex(text->held().substr(*at, 2)); code.ok()) {
      *at += 2;
      const auto point = static_cast<uint8_t>(code->front());
      return point < 0x80 ? *code
                          : std::string{static_cast<char>(0xc0 | (point >> 6)),
                                        static_cast<char>(0x80 | (point & 0x3f))};
    }
  }
  return {UnescapedByte(byte)};
}

// A cell with backslash escapes, in quotes or not.
absl::Status ReadEscapedCell(TextStream* text, char delimiter, size_t* at, std::string* cell) {
  const bool is_quoted = text->Has(*at + 1) && text->held()[*at] == '"';
  *at += is_quoted ? 1 : 0;
  while (text->Has(*at + 1)) {
    const char byte = text->held()[*at];
    if (is_quoted ? byte == '"' : byte == delimiter || byte == '\n' || byte == '\r') {
      *at += is_quoted ? 1 : 0;
      return absl::OkStatus();
    }
    ++*at;
    *cell += byte == '\\' && text->Has(*at + 1) ? ReadEscape(text, at) : std::string(1, byte);
  }
  return is_quoted ? absl::InvalidArgumentError("a cell begins with a quote that is never closed")
                   : absl::OkStatus();
}

void ReadPlainCell(TextStream* text, char delimiter, size_t* at, std::string* cell) {
  const size_t begin = *at;
  do {
    const std::string_view held = text->held();
    const auto end = std::find_if(held.begin() + *at, held.end(), [delimiter](char byte) {
      return byte == delimiter || byte == '\n' || byte == '\r';
    });
    *at = static_cast<size_t>(end - held.begin());
  } while (*at == text->held().size() && text->More());
  *cell = text->held().substr(begin, *at - begin);
}

absl::Status ReadCell(TextStream* text, const CsvDialect& dialect, size_t* at, std::string* cell) {
  if (dialect.has_backslashes) {
    return ReadEscapedCell(text, dialect.delimiter, at, cell);
  }
  if (dialect.no_quotes || !text->Has(*at + 1) || text->held()[*at] != '"') {
    ReadPlainCell(text, dialect.delimiter, at, cell);
    cell->resize(dialect.trims_spaces ? cell->find_last_not_of(' ') + 1 : cell->size());
    return absl::OkStatus();
  }
  absl::Status status = ReadQuotedCell(text, at, cell);
  while (dialect.trims_spaces && text->Has(*at + 1) && text->held()[*at] == ' ') {
    ++*at;
  }
  return status;
}

}  // namespace

BackslashSigns BackslashSignsIn(std::string_view cell) {
  BackslashSigns signs = BackslashSigns::kNone;
  for (size_t at = cell.find_first_of("\\\""); at != std::string_view::npos;
       at = cell.find_first_of("\\\"", at + 2)) {
    const std::string_view pair = cell.substr(at, 2);
    if (pair == "\\\"") {
      signs = BackslashSigns::kBeforeQuotes;
    } else if (pair == "\\\\" || pair == "\\n" || pair == "\\r" || pair == "\\t" || pair == "\\x") {
      signs = std::max(signs, BackslashSigns::kEscapes);
    } else {
      return BackslashSigns::kNone;
    }
  }
  return signs;
}

bool CsvRow::IsBlank() const {
  return std::all_of(cells.begin(), cells.end(),
                     [](const std::string& cell) { return cell.empty(); }) ||
         (cells.size() == 1 && cells[0].find_first_not_of(" \t\x1a") == std::string::npos);
}

absl::StatusOr<CsvRow> PeekCsvRow(TextStream* text, size_t begin, CsvDialect dialect) {
  CsvRow row;
  size_t at = begin;
  // A line end where the text ends.
  const auto next = [&] { return text->Has(at + 1) ? text->held()[at] : '\n'; };
  while (row.cells.size() < CsvRow::kCellsMax) {
    while (dialect.skips_spaces && next() == ' ') {
      ++at;
    }
    std::string& cell = row.cells.emplace_back();
    RETURN_IF_ERROR(ReadCell(text, dialect, &at, &cell));
    // Most programs that write tabs know no quotes, and rows would be swallowed.
    if (dialect.delimiter == '\t' && !dialect.is_csv && cell.contains('\t') &&
        cell.find_first_of("\r\n") != std::string::npos) {
      return absl::InvalidArgumentError(
          "tabs and line ends stand within quotes: say --no-quotes if these are rows, or --format "
          "csv if it is one cell");
    }
    const char behind = next();
    at = std::min(at + 1, text->held().size());
    if (behind == '\r' || behind == '\n') {
      // The LF of a CRLF that has not come yet will be a blank row.
      row.end = at + (behind == '\r' && text->held().substr(at).starts_with('\n') ? 1 : 0);
      return row;
    }
    if (behind != dialect.delimiter) {
      return absl::InvalidArgumentError(fmt::format(
          "cell {} continues after its closing quote; a quote within quotes is written twice. Say "
          "--format cqlsh if backslashes escape quotes, or --no-quotes if quotes mean nothing",
          row.cells.size()));
    }
  }
  return absl::InvalidArgumentError(
      fmt::format("a row has more than {} cells: the file has no line breaks", CsvRow::kCellsMax));
}

}  // namespace quorate::kvctl
