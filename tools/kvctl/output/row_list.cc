#include "tools/kvctl/output/row_list.h"

#include <algorithm>

#include "common/check.h"

namespace quorate::kvctl {
namespace {

std::string DefaultCell(const Json& value) {
  if (value.is_boolean()) {
    return value.get<bool>() ? "yes" : "no";
  }
  return value.is_string() ? value.get<std::string>() : value.is_null() ? "-" : value.dump();
}

}  // namespace

void RowList::Add(const std::vector<RowField>& fields, Table::Mark mark) {
  std::vector<std::string> cells;
  for (const std::string& column : table_.columns()) {
    const auto field = std::ranges::find_if(fields, [&column](const RowField& each) {
      return (each.column.empty() ? each.key : each.column) == column;
    });
    QUORATE_CHECK(field != fields.end());
    cells.push_back(field->cell ? *field->cell : DefaultCell(field->value));
  }
  table_.Add(std::move(cells), mark);
  Json& object = json_.emplace_back(Json::object());
  for (const RowField& field : fields) {
    if (!field.key.empty()) {
      object[field.key] = field.value;
    }
  }
}

}  // namespace quorate::kvctl
