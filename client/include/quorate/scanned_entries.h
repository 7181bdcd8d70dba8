// All entries of a scan, for a range-for.
//
//   for (const auto& entry : keyspace.ScanAll({.prefix = "user/"})) {
//     if (!entry.ok()) return entry.status();
//     Use(entry->key, entry->value);
//   }
#ifndef QUORATE_SCANNED_ENTRIES_H_
#define QUORATE_SCANNED_ENTRIES_H_

#include <cstddef>
#include <iterator>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "quorate/result.h"

namespace quorate::client {

class Keyspace;

// An input range in key order that holds one page at a time and blocks to fetch the next. If a page
// fails, the error is the last element, and using it as an entry aborts the program with its
// message. A failed scan thus never looks like a short one.
//
// A second loop over the same object resumes after the last element that was dereferenced, or
// retries the page that failed. It is created by Keyspace::ScanAll, and is not thread-safe.
class ScannedEntries {
 public:
  // The base gives it the difference type of pointers.
  class Iterator : public std::incrementable_traits<char*> {
   public:
    using value_type = absl::StatusOr<ScanEntry>;

    // May be moved from.
    value_type& operator*() const {
      scan_->is_given_ = true;
      return *scan_->element_;
    }
    value_type* operator->() const { return &**this; }
    Iterator& operator++() {
      scan_->Advance();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t /*end*/) const { return !scan_->element_; }

   private:
    friend class ScannedEntries;
    explicit Iterator(ScannedEntries* scan) : scan_(scan) {}

    ScannedEntries* scan_;
  };

  [[nodiscard]] Iterator begin();
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

  // Returns the result of the latest page request, which has the reason after an error.
  [[nodiscard]] const Result& result() const { return page_; }

 private:
  friend class Keyspace;
  using ReadPage = absl::AnyInvocable<ScanPage(const std::string& page_token)>;

  ScannedEntries(ReadPage read, std::string page_token);
  void Advance();
  // Reads until a page has entries, is the last one, or fails.
  void ReadPages();

  ReadPage read_;
  std::string page_token_;  // for the page after `page_`
  bool is_last_page_ = false;
  ScanPage page_;
  size_t next_ = 0;  // an index into page_.entries
  bool failed_ = false;
  std::optional<absl::StatusOr<ScanEntry>> element_;  // unset at the end
  bool is_given_ = false;                             // `element_` was dereferenced
};

}  // namespace quorate::client

#endif  // QUORATE_SCANNED_ENTRIES_H_
