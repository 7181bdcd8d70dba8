#include "tools/kvctl/output/entry_printer.h"

#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

std::string BytesCell(const Context& context, const std::string& bytes) {
  const Encoding encoding = context.options().encoding;
  return encoding == Encoding::kText && context.format() == Format::kTable
             ? Printable(bytes)
             : Encode(bytes, encoding);
}

Json SiblingsJson(const std::vector<std::string>& siblings, bool base64) {
  Json all = Json::array();
  for (const std::string& sibling : siblings) {
    SetBytes(all.emplace_back(Json::object()), "value", sibling, base64);
  }
  return all;
}

int64_t MillisecondsLeft(Ttl left) { return left.value_or(client::kNeverExpires).count(); }

std::string KeyCell(const Context& context, const std::string& key) {
  std::string text = BytesCell(context, key);
  if (context.format() != Format::kPlain && context.format() != Format::kRaw) {
    return text;
  }
  // The table writes a line end as \n: a backslash that could be taken for the beginning of such is
  // doubled.
  std::string cell;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool misleads = text[i] == '\\' && text.find_first_of("ntr\\\n\t\r", i + 1) == i + 1;
    cell.append(misleads ? 2 : 1, text[i]);
  }
  return cell;
}

void EntryPrinter::Print(const client::ScanEntry& entry) {
  if (context_.json()) {
    PrintJson(entry);
    return;
  }
  const bool is_csv = context_.format() == Format::kCsv;
  std::vector<std::string> columns = {"key"};
  std::vector<std::string> row = {KeyCell(context_, entry.key)};
  if (!keys_only_) {
    columns.emplace_back("value");
    row.push_back(BytesCell(context_, entry.value));
  }
  if (show_ttl_) {
    columns.emplace_back("ttl_ms");  // only CSV has a head
    row.push_back(is_csv ? fmt::to_string(MillisecondsLeft(entry.ttl)) : TimeLeftText(entry.ttl));
  }
  Table table(std::move(columns));
  table.Add(std::move(row));
  if (is_csv) {
    context_.PrintCsv(std::move(table), /*head=*/std::exchange(first_, false));
  } else {
    context_.Write(table.Tabbed(/*head=*/false));
  }
}

void EntryPrinter::PrintJson(const client::ScanEntry& entry) {
  const bool base64 = context_.base64();
  Json json;
  SetBytes(json, "key", entry.key, base64);
  if (!keys_only_) {
    SetBytes(json, "value", entry.value, base64);
  }
  json["version"] = entry.version.ToHex();
  if (show_ttl_) {
    json["ttl_ms"] = MillisecondsLeft(entry.ttl);
  }
  if (!entry.siblings.empty()) {
    json["siblings"] = SiblingsJson(entry.siblings, base64);
  }
  context_.Write(json.dump() + "\n");
}

}  // namespace quorate::kvctl
