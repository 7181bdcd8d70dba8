#include "tools/kvctl/output/table.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string_view>

#include "common/text_parsing.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

std::string OneLine(std::string_view cell) {
  std::string out;
  for (const char byte : cell) {
    if (byte == '\n') {
      out += "\\n";
    } else if (byte == '\t') {
      out += "\\t";
    } else if (byte == '\r') {
      out += "\\r";
    } else {
      out += byte;
    }
  }
  return out;
}

// Characters, taking each UTF-8 sequence as one.
size_t Width(std::string_view text) {
  return static_cast<size_t>(std::count_if(text.begin(), text.end(), [](char byte) {
    return (static_cast<uint8_t>(byte) & 0xc0) != 0x80;
  }));
}

bool Fits(std::string_view lines) {
  for (; !lines.empty(); lines.remove_prefix(lines.find('\n') + 1)) {
    if (Width(lines.substr(0, lines.find('\n'))) > kTerminalWidth) {
      return false;
    }
  }
  return true;
}

std::string Upper(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  std::replace(text.begin(), text.end(), '_', ' ');
  return text;
}

std::string CsvCell(const std::string& cell) {
  if (cell.find_first_of(",\"\r\n") == std::string::npos) {
    return cell;
  }
  std::string out = "\"";
  for (const char byte : cell) {
    out += byte;
    if (byte == '"') {
      out += byte;
    }
  }
  return out + "\"";
}

}  // namespace

Table Table::WithFirst(const std::string& column, const std::string& value) const {
  Table wider = *this;
  wider.columns_.insert(wider.columns_.begin(), column);
  for (auto& row : wider.rows_) {
    row.insert(row.begin(), value);
  }
  return wider;
}

Table Table::Without(const std::string& column) const {
  Table narrower = *this;
  const auto place = std::find(columns_.begin(), columns_.end(), column) - columns_.begin();
  if (place < std::ssize(columns_)) {
    narrower.columns_.erase(narrower.columns_.begin() + place);
    for (auto& row : narrower.rows_) {
      row.erase(row.begin() + place);
    }
  }
  return narrower;
}

Table Table::Fitted(const std::vector<std::string>& spare) const {
  Table fitted = *this;
  for (const std::string& column : spare) {
    if (Fits(fitted.Aligned())) {
      break;
    }
    fitted = fitted.Without(column);
  }
  return fitted;
}

std::string Table::Aligned(bool colour) const {
  std::vector<std::vector<std::string>> lines;
  lines.emplace_back();
  for (const std::string& column : columns_) {
    lines[0].push_back(Upper(column));
  }
  for (const auto& row : rows_) {
    std::vector<std::string>& line = lines.emplace_back();
    for (const std::string& cell : row) {
      line.push_back(WithoutControls(OneLine(cell)));
    }
  }
  std::vector<size_t> widths(columns_.size());
  for (const auto& line : lines) {
    for (size_t i = 0; i < line.size(); ++i) {
      widths[i] = std::max(widths[i], Width(line[i]));
    }
  }
  std::string out;
  for (size_t number = 0; number < lines.size(); ++number) {
    const auto& line = lines[number];
    const Mark mark = number == 0 || !colour ? Mark::kNone : marks_[number - 1];
    out += mark == Mark::kNone ? "" : mark == Mark::kBad ? "\x1b[31m" : "\x1b[33m";
    for (size_t i = 0; i < line.size(); ++i) {
      out += line[i];
      if (i + 1 < line.size()) {
        out.append(widths[i] - Width(line[i]) + 2, ' ');
      }
    }
    out += mark == Mark::kNone ? "\n" : "\x1b[0m\n";
  }
  return out;
}

std::string Table::Tabbed(bool head) const {
  std::string out;
  const auto add = [&](const std::vector<std::string>& cells) {
    for (size_t i = 0; i < cells.size(); ++i) {
      out += i == 0 ? "" : "\t";
      out += OneLine(cells[i]);
    }
    out += '\n';
  };
  if (head) {
    add(columns_);
  }
  for (const auto& row : rows_) {
    add(row);
  }
  return out;
}

std::string Table::Csv(bool head) const {
  std::string out = head ? CsvLine(columns_) : "";
  for (const auto& row : rows_) {
    out += CsvLine(row);
  }
  return out;
}

bool Table::GuardFormulas() {
  bool found = false;
  for (auto& row : rows_) {
    for (std::string& cell : row) {
      if (IsFormula(cell)) {
        cell.insert(0, "'");
        found = true;
      }
    }
  }
  return found;
}

bool BeginsAsFormula(std::string_view cell) {
  return cell.substr(0, 1).find_first_of("=+-@\t\r") == 0;
}

bool IsFormula(std::string_view cell) {
  if (!cell.starts_with('+') && !cell.starts_with('-')) {
    return BeginsAsFormula(cell);
  }
  const size_t e = std::min(cell.find_first_of("eE"), cell.size());
  std::string_view exponent = e < cell.size() ? cell.substr(e + 1) : "0";
  exponent.remove_prefix(exponent.starts_with('+') || exponent.starts_with('-') ? 1 : 0);
  return cell.size() > 1 &&
         !(ParsePlainNumber(cell.substr(1, e - 1)) && ParsePlainNumber(exponent));
}

std::string CsvLine(const std::vector<std::string>& cells) {
  std::string out;
  for (size_t i = 0; i < cells.size(); ++i) {
    out += i == 0 ? "" : ",";
    out += CsvCell(cells[i]);
  }
  return out + "\r\n";
}

}  // namespace quorate::kvctl
