// Both stores keep a cluster state either in a single record or as a *row*: a sequence of parts,
// and a head record with their count and checksum. docs/internals/formats.md shows the layout.
//
// The parts are opaque here (see server/cluster/state/stored_state.h). The stores take and return a
// *text*, which is either a whole encoded state or a row's head followed by parts. A text that was
// read has all the parts; a text to write has only the new ones.
#ifndef SERVER_STORAGE_STATE_ROW_H_
#define SERVER_STORAGE_STATE_ROW_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// The state of a row's single writer. Every text that it returns must be written, in order.
class StateRow {
 public:
  // Parses a text that was read, or returns nothing if it is no row. `parts` point into `text`.
  [[nodiscard]] static std::optional<StateRow> Of(std::string_view text,
                                                  std::vector<std::string_view>* parts);

  // These return a text to write. Begin replaces the row with one part, and Append adds parts.
  [[nodiscard]] std::string Begin(std::string_view part);
  [[nodiscard]] std::string Append(const std::vector<std::string>& parts);

 private:
  uint64_t parts_ = 0;
  uint64_t sum_ = 0;
};

struct StateRecord {
  std::string name;
  // If absent, the record is deleted.
  std::optional<std::string_view> content;
};

// Returns the records for `text`, which must be written atomically. They point into `text`.
[[nodiscard]] std::vector<StateRecord> StateRecordsOf(std::string_view text);

// Returns the content of the named record, or nothing if it does not exist.
using StateRecordReader =
    std::function<absl::StatusOr<std::optional<std::string>>(const std::string& name)>;
// Returns the stored text, which is empty if nothing is stored. Returns kDataLoss, naming the
// record, if one is missing or does not match the checksum.
[[nodiscard]] absl::StatusOr<std::string> ReadStateText(const StateRecordReader& read);

}  // namespace quorate

#endif  // SERVER_STORAGE_STATE_ROW_H_
