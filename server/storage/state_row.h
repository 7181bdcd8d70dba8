// How a cluster state lies in either store: whole in one record, or as a row of parts behind a head
// that counts them and sums them up. docs/internals/formats.md draws the records.
//
// What the parts mean is not known here (server/cluster/state/stored_state.h). Between there and
// the stores goes a *text*: a whole state as it is, or a row's head with its last parts. A text
// that is read has all parts; one that is written has those that are new.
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

// What the one writer of a row has to know of it. A value; every text that it makes must be
// written, in order.
class StateRow {
 public:
  // The row that was read as `text`, and its parts, which point into that. Nothing: it is no row.
  [[nodiscard]] static std::optional<StateRow> Of(std::string_view text,
                                                  std::vector<std::string_view>* parts);

  // Texts to write: a row of this part alone in the place of all others, and more parts at its end.
  [[nodiscard]] std::string Begin(std::string_view part);
  [[nodiscard]] std::string Append(const std::vector<std::string>& parts);

 private:
  uint64_t parts_ = 0;
  uint64_t sum_ = 0;
};

struct StateRecord {
  std::string name;
  // Nothing: the record is deleted.
  std::optional<std::string_view> content;
};

// What has to be written for `text`, all of it or nothing. Contents point into it.
[[nodiscard]] std::vector<StateRecord> StateRecordsOf(std::string_view text);

// The content of the record of that name; nothing: there is none.
using StateRecordReader =
    std::function<absl::StatusOr<std::optional<std::string>>(const std::string& name)>;
// The text of what is stored; empty: nothing is. kDataLoss, and which record: one is missing, or is
// not the one that was written.
[[nodiscard]] absl::StatusOr<std::string> ReadStateText(const StateRecordReader& read);

}  // namespace quorate

#endif  // SERVER_STORAGE_STATE_ROW_H_
