// Rows of changes and answers to polls, for the tests of this folder.
#ifndef SERVER_WATCH_TEST_ROWS_H_
#define SERVER_WATCH_TEST_ROWS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "internal/v1/command.pb.h"
#include "internal/v1/peer.pb.h"

namespace quorate::testing {

inline internal::v1::ChangeRow RowOfPuts(uint64_t stamp, const std::vector<std::string>& keys,
                                         const std::string& value = "v") {
  internal::v1::ChangeRow row;
  row.set_stamp(stamp);
  for (const std::string& key : keys) {
    internal::v1::ChangeRow::Change* const change = row.add_changes();
    change->set_kind(kv::v1::WATCH_EVENT_KIND_PUT);
    change->set_key(key);
    change->set_value(value);
  }
  return row;
}

// Of era 1, with the present state behind it.
inline internal::v1::ChangesRequest PollAfter(uint64_t stamp, const std::string& begin = "",
                                              const std::string& end = "") {
  internal::v1::ChangesRequest request;
  request.mutable_cursor()->set_phase(internal::v1::WatchCursor::PHASE_CHANGES);
  request.mutable_cursor()->set_era(1);
  request.mutable_cursor()->set_stamp(stamp);
  request.set_begin(begin);
  request.set_end(end);
  request.set_bytes_max(1000);
  return request;
}

// Their keys; READY and RESET by name.
template <class Message>
std::string EventsIn(const Message& message) {
  std::string text;
  for (const kv::v1::WatchEvent& event : message.events()) {
    text += event.kind() == kv::v1::WATCH_EVENT_KIND_READY ? "READY" : event.key();
    text += event.kind() == kv::v1::WATCH_EVENT_KIND_RESET ? "RESET " : " ";
  }
  return text;
}

}  // namespace quorate::testing

#endif  // SERVER_WATCH_TEST_ROWS_H_
