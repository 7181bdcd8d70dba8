#ifndef TOOLS_KVCTL_OUTPUT_ROW_LIST_H_
#define TOOLS_KVCTL_OUTPUT_ROW_LIST_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

// One value of a row. JSON has it under `key`. The table shows it if it has the field's column.
struct RowField {
  std::string key;  // empty: only the table has it
  Json value;
  std::string column{};  // empty: the same as `key`
  // Unset: a string as it is, "yes" or "no" for a bool, "-" for null, and otherwise the JSON.
  std::optional<std::string> cell{};
};

inline RowField TableOnly(std::string column, std::string cell) {
  return {"", nullptr, std::move(column), std::move(cell)};
}

// Builds a table and a JSON array from one description of each row. Cells have the order of the
// columns, and JSON members that of the fields.
class RowList {
 public:
  explicit RowList(std::vector<std::string> columns) : table_(std::move(columns)) {}

  // Each column must have a field.
  void Add(const std::vector<RowField>& fields, Table::Mark mark = Table::Mark::kNone);

  [[nodiscard]] const Table& table() const { return table_; }
  [[nodiscard]] const Json& json() const { return json_; }

 private:
  Table table_;
  Json json_ = Json::array();
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_ROW_LIST_H_
