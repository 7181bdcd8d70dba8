#include <algorithm>
#include <cctype>
#include <charconv>
#include <iterator>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/import/csv_row.h"
#include "tools/kvctl/import/record_reader.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/table.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kNoColumn = SIZE_MAX;
// This many rows may come before the header.
constexpr int kTitleRowsMax = 10;
// No number of milliseconds is as long.
constexpr size_t kTtlBytesMax = 32;
constexpr std::string_view kDelimiters = ",\t;|";

std::string TrimmedName(std::string_view cell) {
  cell.remove_prefix(std::min(cell.find_first_not_of(' '), cell.size()));
  return std::string(cell.substr(0, cell.find_last_not_of(' ') + 1));
}

bool IsSameName(std::string_view left, std::string_view right) {
  return std::equal(
      left.begin(), left.end(), right.begin(), right.end(),
      [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
}

size_t ColumnNamed(const std::vector<std::string>& head, std::string_view name) {
  auto found = std::find(head.begin(), head.end(), name);
  if (found == head.end()) {
    found = std::find_if(head.begin(), head.end(),
                         [name](const std::string& each) { return IsSameName(each, name); });
  }
  return found == head.end() || name.empty() ? kNoColumn
                                             : static_cast<size_t>(found - head.begin());
}

size_t ColumnNumbered(std::string_view typed) {
  size_t number = 0;
  const auto [end, error] = std::from_chars(typed.data(), typed.data() + typed.size(), number);
  return error == std::errc() && end == typed.data() + typed.size() ? number - 1 : kNoColumn;
}

std::string ListOfCells(const std::vector<std::string>& cells) {
  std::vector<std::string> shown;
  for (const std::string& cell : cells) {
    shown.push_back("'" + Cut(Printable(cell), 30) + "'");
  }
  return FirstOf(shown, 8, shown.size());
}

size_t FilledCells(const CsvRow& row) {
  return row.cells.size() - static_cast<size_t>(std::count(row.cells.begin(), row.cells.end(), ""));
}

bool IsEndOfFailedExport(const std::vector<std::string>& cells) {
  return cells.size() == 1 && cells[0] == kFailedExportText;
}

// The line of dashes that psql and Markdown put below a header.
bool IsRuleLine(std::string_view line) {
  return line.contains("---") && line.find_first_not_of("-+|: \r\n") == std::string_view::npos;
}

class TableReader final : public RecordReader {
 public:
  TableReader(TextStream* text, InputFormat form) : RecordReader(text), form_(std::move(form)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    RETURN_IF_ERROR(width_ == 0 && text_->Has(1) ? TakeHead() : absl::OkStatus());
    while (text_->Has(1)) {
      line_ = text_->line();
      ASSIGN_OR_RETURN(auto row, PeekCsvRow(text_, 0, dialect_));
      const std::string_view bytes = text_->Take(row.end);
      if (row.IsBlank() || (dialect_.trims_spaces && !has_records_ && IsRuleLine(bytes))) {
        continue;
      }
      if (form_.encoding != kBinaryEncoding && !IsUtf8(bytes)) {
        return NotUtf8Error();
      }
      if (RepeatsHead(row.cells)) {
        if (form_.skips_headers) {
          continue;
        }
        NoteFirstLine(
            "a row repeats the header and counts as a record; --skip-headers leaves such rows out");
      }
      std::optional<Record> record(std::in_place);
      absl::Status status =
          bytes.contains('\\') ? CheckBackslashes(row.cells, bytes) : absl::OkStatus();
      status.Update(TakeCells(std::move(row.cells), &*record));
      if (!status.ok()) {
        return status;
      }
      has_records_ = true;
      return record;
    }
    if (!std::exchange(has_records_, true) && !head_.empty()) {
      left_out_.push_back("its only row was taken for a header: " + ListOfCells(head_));
    }
    return std::nullopt;
  }

 private:
  [[nodiscard]] CsvDialect DialectWith(char delimiter) const {
    return {.delimiter = delimiter,
            .has_backslashes = form_.format == "cqlsh",
            .no_quotes = form_.no_quotes,
            .is_csv = form_.format == "csv" || form_.format == "cqlsh"};
  }

  // The delimiters that it may have.
  std::string TakeDelimiters() {
    std::string delimiters(form_.format == "tsv" ? "\t" : kDelimiters);
    // Excel declares the delimiter this way.
    if (text_->Has(6) && text_->held().starts_with("sep=") &&
        (text_->held()[5] == '\r' || text_->held()[5] == '\n')) {
      delimiters = text_->Take(6).substr(4, 1);
    }
    return form_.delimiter.empty() ? delimiters : form_.delimiter;
  }

  absl::Status TakeHead() {
    const std::string delimiters = TakeDelimiters();
    while (text_->Peek() == '\r' || text_->Peek() == '\n') {
      text_->Take(1);
    }
    line_ = text_->line();
    if (!text_->Has(1) || (form_.has_head.value_or(true) && TakeHeadByNames(delimiters))) {
      return text_->Has(1) || width_ > 0 ? SettleColumns() : absl::OkStatus();
    }
    ASSIGN_OR_RETURN(auto first, PeekFirstRow(delimiters));
    const bool by_numbers = ColumnNumbered(form_.key_column) != kNoColumn;
    if (form_.has_head == std::nullopt && by_numbers) {
      return absl::InvalidArgumentError(
          fmt::format("say whether this is a header (--header) or a record (--no-header): {}",
                      ListOfCells(first.cells)));
    }
    if (!by_numbers && !(form_.has_head && form_.key_column.empty())) {
      return absl::InvalidArgumentError(fmt::format(
          "no column is named '{}'; the first row has {}. Name key and value by --key-column and "
          "--value-column, or say --no-header, --format env or --format redis",
          form_.key_column.empty() ? "key" : form_.key_column, ListOfCells(first.cells)));
    }
    width_ = first_row_cells_ = first.cells.size();
    if (*form_.has_head) {
      SetHead(first);
    }
    key_ = by_numbers ? ColumnNumbered(form_.key_column) : 0;
    return SettleColumns();
  }

  // Looks for a row that names the key's column.
  bool TakeHeadByNames(const std::string& delimiters) {
    std::vector<size_t> begins(delimiters.size());
    // A row above that fills as many cells is no title, but a record or the head.
    std::vector<size_t> filled_above(delimiters.size());
    for (int above = 0; above <= kTitleRowsMax; ++above) {
      for (size_t i = 0; i < delimiters.size(); ++i) {
        dialect_ = DialectWith(delimiters[i]);
        auto row = PeekCsvRow(text_, begins[i], dialect_);
        if (row.ok() && row->cells.size() > 1 && row->cells[1].starts_with(' ')) {
          dialect_.skips_spaces = true;
          row = PeekCsvRow(text_, begins[i], dialect_);
        }
        const size_t filled = row.ok() ? FilledCells(*row) : 0;
        if (filled > filled_above[i] && IsHead(*row, /*is_first=*/above == 0)) {
          SetHead(*row);
          if (above > 0) {
            left_out_.push_back(fmt::format("the {} rows above the header are skipped", above));
          }
          return true;
        }
        filled_above[i] = std::max(filled_above[i], filled);
        begins[i] = row.ok() ? row->end : begins[i];
      }
    }
    dialect_ = {};
    return false;
  }

  // Further down "key" alone may be a record's: there a head names the value too, or is asked for
  // by name.
  bool IsHead(const CsvRow& row, bool is_first) {
    std::vector<std::string> names;
    std::transform(row.cells.begin(), row.cells.end(), std::back_inserter(names), TrimmedName);
    const auto has = [&names](const std::string& name) {
      return std::min(ColumnNamed(names, name), ColumnNamed(names, name + "_b64"));
    };
    const bool is_asked_for = !form_.key_column.empty();
    key_ = is_asked_for ? ColumnNamed(names, form_.key_column) : has("key");
    return names.size() > 1 && key_ != kNoColumn && ColumnNumbered(form_.key_column) == kNoColumn &&
           (is_first || is_asked_for || has("value") != kNoColumn);
  }

  void SetHead(const CsvRow& row) {
    std::transform(row.cells.begin(), row.cells.end(), std::back_inserter(head_), TrimmedName);
    while (head_.size() > 1 && head_.back().empty()) {
      head_.pop_back();
    }
    width_ = head_.size();
    first_row_cells_ = row.cells.size();
    const auto is_padded = [](const std::string& cell) { return cell.ends_with(' '); };
    if (std::any_of(row.cells.begin(), row.cells.end() - 1, is_padded)) {
      dialect_.trims_spaces = dialect_.skips_spaces;
      NoteOnce(dialect_.trims_spaces
                   ? "the columns are aligned, so spaces around cells are dropped; quotes keep them"
                   : "the header is padded with spaces; keys and values keep theirs");
    }
    text_->Take(row.end);
  }

  // With the one delimiter that splits it.
  absl::StatusOr<CsvRow> PeekFirstRow(const std::string& delimiters) {
    std::string fitting;
    for (const char delimiter : delimiters) {
      const auto row = PeekCsvRow(text_, 0, DialectWith(delimiter));
      fitting += row.ok() && row->cells.size() > 1 ? std::string(1, delimiter) : "";
    }
    if (fitting.size() > 1) {
      return absl::InvalidArgumentError(fmt::format(
          "each of {} may be the delimiter: choose one with --delimiter", Printable(fitting)));
    }
    dialect_ = DialectWith(fitting.empty() ? delimiters[0] : fitting[0]);
    auto row = PeekCsvRow(text_, 0, dialect_);
    if (row.ok() && IsEndOfFailedExport(row->cells)) {
      return absl::InvalidArgumentError(kFailedExportText);
    }
    if (row.ok() && fitting.empty()) {
      return absl::InvalidArgumentError(
          "not a JSON object, nor a row of a table with two columns or more; for lines of "
          "NAME=VALUE say --format env");
    }
    return row;
  }

  absl::Status SettleColumns() {
    const std::string& typed = form_.value_column;
    const bool has_our_key = key_ < head_.size() &&
                             (IsSameName(head_[key_], "key") || IsSameName(head_[key_], "key_b64"));
    const size_t our_value = std::min(ColumnNamed(head_, "value"), ColumnNamed(head_, "value_b64"));
    value_ = !typed.empty() ? ColumnNamed(head_, typed) : our_value != key_ ? our_value : kNoColumn;
    if (value_ == kNoColumn) {
      value_ = !typed.empty() ? ColumnNumbered(typed) : width_ == 2 ? 1 - key_ : kNoColumn;
    }
    if (has_our_key && value_ == our_value && value_ != kNoColumn) {
      ttl_ = std::min(ColumnNamed(head_, "ttl_ms"), ColumnNamed(head_, "ttl"));
      escaped_ = ColumnNamed(head_, "escaped");
      // In a table that is no export, a column of this name is the user's own.
      expires_at_ = escaped_ == kNoColumn ? kNoColumn : ColumnNamed(head_, "expires_at");
    }
    if (key_ >= width_ || (value_ >= width_ && (!typed.empty() || head_.empty()))) {
      return absl::InvalidArgumentError(fmt::format(
          "{}: name one of the {} columns{}", key_ >= width_ ? "--key-column" : "--value-column",
          width_, head_.empty() ? " by its number" : ": " + ListOfCells(head_)));
    }
    if (value_ == kNoColumn &&
        (form_.encoding == kBinaryEncoding || !std::all_of(head_.begin(), head_.end(), IsUtf8))) {
      return absl::InvalidArgumentError(
          "rows become JSON only where they are text: name their --encoding, or one "
          "--value-column");
    }
    return NoteOtherColumns();
  }

  absl::Status NoteOtherColumns() {
    std::vector<std::string> others;
    for (size_t i = 0; i < width_; ++i) {
      const std::string name = head_.empty() ? fmt::to_string(i + 1) : head_[i];
      if (value_ != kNoColumn && i != key_ && i != value_ && i != ttl_ && i != escaped_ &&
          i != expires_at_) {
        others.push_back(name);
      } else if (std::count(head_.begin(), head_.end(), name) > 1 &&
                 ColumnNumbered(form_.value_column) == kNoColumn) {
        return absl::InvalidArgumentError(
            fmt::format("two columns are named '{}'", Printable(name)));
      }
    }
    if (!others.empty()) {
      left_out_.push_back("columns that are left out: " + ListOfCells(others));
    }
    return absl::OkStatus();
  }

  // As where two tables were joined; the second may bring its own byte order mark.
  [[nodiscard]] bool RepeatsHead(const std::vector<std::string>& cells) const {
    const auto is_name = [](const std::string& name, std::string_view cell) {
      if (cell.starts_with("\xef\xbb\xbf")) {
        const bool is_quoted = cell.size() > 4 && cell[3] == '"' && cell.ends_with('"');
        cell = is_quoted ? cell.substr(4, cell.size() - 5) : cell.substr(3);
      }
      return cell.contains(name) && TrimmedName(cell) == name;
    };
    return !head_.empty() && cells.size() >= head_.size() &&
           std::equal(head_.begin(), head_.end(), cells.begin(), is_name);
  }

  // Only cqlsh's dialect gives backslashes a meaning, and its files rarely break RFC 4180 in a way
  // that the parser notices.
  absl::Status CheckBackslashes(const std::vector<std::string>& cells, std::string_view row) {
    const bool may_be_rfc = row.find(R"(\"")") != std::string_view::npos;
    for (const std::string& cell : cells) {
      if (dialect_.has_backslashes && cell.contains('\\')) {
        NoteFirstLine("a backslash remains after decoding; check it, as cqlsh may escape it twice");
      }
      // Only an export has the column "escaped".
      const bool is_certain = dialect_.has_backslashes || form_.no_quotes || escaped_ != kNoColumn;
      const BackslashSigns signs = is_certain ? BackslashSigns::kNone : BackslashSignsIn(cell);
      if (signs != BackslashSigns::kNone) {
        NoteFirstLine("backslashes are kept; if they are escapes, say --format cqlsh");
      }
      if (signs == BackslashSigns::kBeforeQuotes && form_.format.empty() && !may_be_rfc) {
        return absl::InvalidArgumentError(
            "a backslash stands before each quote: say --format cqlsh if it is an escape, or "
            "--format csv if it is part of the value");
      }
    }
    return absl::OkStatus();
  }

  // Spreadsheets end rows with empty cells. Where the delimiter is "=", those are base64's padding.
  absl::Status DropEmptyCells(std::vector<std::string>* cells) {
    const size_t written = cells->size();
    while (cells->size() > width_ && cells->back().empty()) {
      cells->pop_back();
    }
    if (written <= first_row_cells_ || cells->size() != width_) {
      return absl::OkStatus();
    }
    if (dialect_.delimiter == '=') {
      return absl::InvalidArgumentError(
          "it ends in the delimiter, which may be part of the value: put that value in quotes, or "
          "say --format env for lines of NAME=VALUE");
    }
    NoteFirstLine("delimiters at the end of a row are dropped; quotes keep them in a value");
    return absl::OkStatus();
  }

  absl::Status TakeCells(std::vector<std::string> cells, Record* record) {
    RETURN_IF_ERROR(DropEmptyCells(&cells));
    if (IsEndOfFailedExport(cells)) {
      return absl::InvalidArgumentError(kFailedExportText);
    }
    if (cells.size() != width_) {
      return absl::InvalidArgumentError(
          fmt::format("it has {} cells, and the first row {}; a cell that holds a delimiter or a "
                      "line end must be quoted",
                      cells.size(), width_));
    }
    record->key = cells[key_];
    record->value = value_ == kNoColumn ? ObjectOf(cells) : std::move(cells[value_]);
    absl::Status status = DecodeCell(key_, "key_b64", &record->key);
    status.Update(DecodeCell(value_, "value_b64", &record->value));
    status.Update(UnescapeCsv(escaped_ == kNoColumn ? "" : cells[escaped_], record));
    if (ttl_ != kNoColumn && !cells[ttl_].empty()) {
      const auto ttl = TakeTtl(
          IsSameName(head_[ttl_], "ttl")
              ? Json{{"ttl", cells[ttl_]}}
              : Json{{"ttl_ms", Json::parse(cells[ttl_].substr(0, kTtlBytesMax), nullptr, false)}});
      record->ttl = ttl.value_or(Ttl());
      status.Update(ttl.status());
    }
    if (expires_at_ != kNoColumn && !cells[expires_at_].empty()) {
      status.Update(TakeExpiry(cells[expires_at_], record));
    }
    return status;
  }

  // A column named `name_b64` and the rows of an export say themselves how they are encoded.
  absl::Status DecodeCell(size_t column, std::string_view name_b64, std::string* cell) {
    const bool is_b64 = column < head_.size() && IsSameName(head_[column], name_b64);
    if (column == kNoColumn || (!is_b64 && escaped_ != kNoColumn)) {
      return absl::OkStatus();
    }
    const Encoding encoding = is_b64 ? Encoding::kBase64 : form_.cell_encoding;
    const bool is_guarded = cell->starts_with('\'') && IsFormula(std::string_view(*cell).substr(1));
    if (encoding == Encoding::kText) {
      if (is_guarded) {
        NoteFirstLine(
            "the apostrophe before a formula is kept; --output csv adds it unless --raw-csv is "
            "given");
      }
      return absl::OkStatus();
    }
    const auto bytes = Decode(std::string_view(*cell).substr(is_guarded ? 1 : 0), encoding);
    *cell = bytes.value_or("");
    return bytes.status();
  }

  // Each cell stays a string: 007 and 1.10 are not numbers to everybody.
  [[nodiscard]] std::string ObjectOf(const std::vector<std::string>& cells) const {
    std::string object;
    for (size_t i = 0; i < width_; ++i) {
      object += (i == 0 ? "{" : ",") + Json(head_[i]).dump() + ":" + Json(cells[i]).dump();
    }
    return object + "}";
  }

  const InputFormat form_;
  CsvDialect dialect_;
  bool has_records_ = false;
  std::vector<std::string> head_;  // empty: there is none
  size_t width_ = 0;               // 0: not known yet
  size_t first_row_cells_ = 0;     // with the empty ones at its end
  size_t key_ = kNoColumn;
  size_t value_ = kNoColumn;  // none: the whole row
  size_t ttl_ = kNoColumn;
  size_t escaped_ = kNoColumn;
  size_t expires_at_ = kNoColumn;
};

}  // namespace

std::unique_ptr<RecordReader> TableRecordReader(TextStream* text, const InputFormat& form) {
  return std::make_unique<TableReader>(text, form);
}

}  // namespace quorate::kvctl
