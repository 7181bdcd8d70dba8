#ifndef SERVER_FRONT_SCAN_PAGES_H_
#define SERVER_FRONT_SCAN_PAGES_H_

#include "kv/v1/key_value.pb.h"

namespace quorate {

// Turns `scan` into the request for the page after `page`. Returns false if the scan is complete.
[[nodiscard]] inline bool AdvanceScan(const kv::v1::ScanResponse& page, kv::v1::ScanRequest* scan) {
  const auto entries = static_cast<uint64_t>(page.entries_size());
  const bool has_limit = scan->limit() != 0;
  if (page.next_page_token().empty() || scan->single_page() ||
      (has_limit && entries >= scan->limit())) {
    return false;
  }
  scan->set_page_token(page.next_page_token());
  scan->set_limit(has_limit ? scan->limit() - entries : 0);
  return true;
}

}  // namespace quorate

#endif  // SERVER_FRONT_SCAN_PAGES_H_
