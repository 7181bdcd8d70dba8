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

// An input range in key order that holds one page at a time, and blocks for the next. A page that
// fails is one more element, the last, with the error in place of an entry; who uses that as an
// entry ends the program with its message. So a scan that broke off never looks like a short one.
//
// Another loop over the same object goes on behind the last element that was looked at, after an
// error with the page that failed. Made by Keyspace::ScanAll; one thread at a time.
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

  // Of the page that was asked for last: after an error, its reason.
  [[nodiscard]] const Result& result() const { return page_; }

 private:
  friend class Keyspace;
  using ReadPage = absl::AnyInvocable<ScanPage(const std::string& page_token)>;

  ScannedEntries(ReadPage read, std::string page_token);
  void Advance();
  // Until there is one with entries, or the last, or an error.
  void ReadPages();

  ReadPage read_;
  std::string page_token_;  // of the page behind `page_`
  bool is_last_page_ = false;
  ScanPage page_;
  size_t next_ = 0;  // of its entries
  bool failed_ = false;
  std::optional<absl::StatusOr<ScanEntry>> element_;  // nothing: the end
  bool is_given_ = false;                             // somebody has looked at `element_`
};

}  // namespace quorate::client

#endif  // QUORATE_SCANNED_ENTRIES_H_
