#ifndef SERVER_REDIS_COLLECTIONS_TEST_AUDIT_H_
#define SERVER_REDIS_COLLECTIONS_TEST_AUDIT_H_

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/redis/collections/tree_page.h"
#include "server/redis/packing.h"
#include "server/redis/records.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

struct Audit {
  std::vector<std::string> faults;
  size_t live_pages = 0;
  size_t orphans = 0;  // the pages and owners that wait for the sweep
};

// Checks all collections among a partition's records, without the code that changes trees.
class Auditor {
 public:
  using Stored = std::map<std::string, Record, std::less<>>;

  explicit Auditor(const Stored& stored) : stored_(stored) {}

  Audit Run() {
    for (const auto& [key, record] : stored_) {
      if (key[0] == kUserKeyKind && record.value[0] != kStringType) {
        CheckHeader(key, record.value);
      }
    }
    name_ = "no key";
    for (const auto& [key, record] : stored_) {
      if ((key[0] == kOwnerKind || key[0] == kPageKind) && !reached_.contains(key)) {
        const std::string owner = OwnerKey(key.substr(1, kCollectionIdBytes));
        Require(stored_.contains(owner) && !reached_.contains(owner), "a page will never be swept");
        ++audit_.orphans;
      }
    }
    return audit_;
  }

 private:
  void Require(bool holds, const char* fault) {
    if (!holds) {
      audit_.faults.push_back(name_ + ": " + fault);
    }
  }
  std::string_view Reach(const std::string& key) {
    const auto found = stored_.find(key);
    Require(found != stored_.end() && found->second.due_us == 0, "a record is missing or expires");
    Require(reached_.insert(key).second, "a record is reached twice");
    return found == stored_.end() ? std::string_view() : found->second.value;
  }
  void CheckHeader(std::string_view key, std::string_view value) {
    name_ = NameOfKey(key);
    type_ = value[0];
    Unpacker in(value.substr(1));
    id_ = in.Bytes();
    last_number_ = in.Number();
    in.Bytes();
    Require(id_.empty() || Reach(OwnerKey(id_)) == key, "the owner names another key");
    uint64_t counts[2];
    for (uint64_t& count : counts) {
      least_key_.clear();
      count = CheckPage(in.Bytes()).Sum(&TreePage::Entry::count);
    }
    Require(in.ok() && in.rest().empty(), "the header is malformed");
    Require(type_ == kStreamType ||
                (counts[0] > 0 && counts[1] == (type_ == kSortedSetType ? counts[0] : 0)),
            "it is empty, or its trees differ");
  }
  TreePage CheckPage(std::string_view stored) {
    TreePage page = TreePage::Decode(stored).value_or(TreePage());
    Require(page.entries.empty() == stored.empty(), "a page is malformed");
    Require(page.Size() <= TreePage::kBytes || page.entries.size() < (page.height == 0 ? 2 : 4),
            "a page is too large");
    for (const TreePage::Entry& entry : page.entries) {
      if (type_ != kListType && (page.height == 0 || &entry != page.entries.data())) {
        Require(entry.key >= least_key_, "keys are out of order");
        least_key_ = page.height == 0 ? entry.key + '\0' : entry.key;
      }
      if (page.height > 0 && audit_.faults.empty()) {
        const TreePage child = CheckPage(Reach(PageKey(id_, entry.number)));
        Require(entry.number <= last_number_ && child.height + 1 == page.height &&
                    child.Sum(&TreePage::Entry::count) == entry.count &&
                    child.Sum(&TreePage::Entry::bytes) == entry.bytes,
                "a link does not match its child");
        ++audit_.live_pages;
      }
    }
    return page;
  }

  const Stored& stored_;
  Audit audit_;
  std::set<std::string> reached_;
  // The rest concerns the current collection.
  std::string name_;
  char type_ = 0;
  std::string_view id_;
  uint64_t last_number_ = 0;
  std::string least_key_;  // that may come next
};

inline Audit AuditCollections(const Auditor::Stored& stored) { return Auditor(stored).Run(); }

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_TEST_AUDIT_H_
