#include "quorate/scanned_entries.h"

#include <utility>

namespace quorate::client {
namespace {

// Empty pages in a row that name themselves as the next one.
constexpr int kPagesWithoutProgressMax = 3;

}  // namespace

ScannedEntries::ScannedEntries(ReadPage read, std::string page_token)
    : read_(std::move(read)), page_token_(std::move(page_token)) {}

ScannedEntries::Iterator ScannedEntries::begin() {
  // Loops that stop by a count, as std::views::take, have fetched one more than they looked at.
  if (!element_ || is_given_) {
    failed_ = false;
    Advance();
  }
  return Iterator(this);
}

void ScannedEntries::Advance() {
  element_.reset();
  is_given_ = false;
  if (failed_) {
    return;
  }
  if (next_ == page_.entries.size() && !is_last_page_) {
    ReadPages();
  }
  if (!page_.ok()) {
    failed_ = true;
    element_.emplace(page_.status);
  } else if (next_ < page_.entries.size()) {
    element_.emplace(std::move(page_.entries[next_++]));
  }
}

void ScannedEntries::ReadPages() {
  next_ = 0;
  for (int stuck = 0; stuck < kPagesWithoutProgressMax;) {
    page_ = read_(page_token_);
    if (!page_.ok()) {
      return;
    }
    stuck = page_.next_page_token == page_token_ ? stuck + 1 : 0;
    page_token_ = page_.next_page_token;
    is_last_page_ = page_token_.empty();
    if (is_last_page_ || !page_.entries.empty()) {
      return;
    }
  }
  page_.status = absl::UnavailableError("the scan makes no progress: its pages stay empty");
  page_.outcome = Outcome::kNotDone;
  page_.reason = Reason::kCannotServe;
}

}  // namespace quorate::client
