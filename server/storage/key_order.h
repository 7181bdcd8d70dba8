#ifndef SERVER_STORAGE_KEY_ORDER_H_
#define SERVER_STORAGE_KEY_ORDER_H_

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate {

// The direction of a scan, which also serves as a comparator. In both directions the bounds are
// [begin, end), and an empty `end` means no upper bound.
struct KeyOrder {
  bool reverse = false;

  // Returns true if the scan visits `left` before `right`.
  bool operator()(std::string_view left, std::string_view right) const {
    return reverse ? right < left : left < right;
  }

  // Narrows `bounds` to the keys that the scan visits after `key`, which must not be empty.
  template <class Bounds>
  void ResumeAfterKey(const std::string& key, Bounds* bounds) const {
    if (reverse) {
      Lower(key, &bounds->end);
    } else {
      bounds->begin = std::max(bounds->begin, key + '\0');
    }
  }
  // Narrows `bounds` to the keys that the scan visits up to and including `key`.
  template <class Bounds>
  void EndWith(const std::string& key, Bounds* bounds) const {
    if (reverse) {
      bounds->begin = std::max(bounds->begin, key);
    } else {
      Lower(key + '\0', &bounds->end);
    }
  }

 private:
  static void Lower(const std::string& to, std::string* end) {
    *end = end->empty() ? to : std::min(*end, to);
  }
};

}  // namespace quorate

#endif  // SERVER_STORAGE_KEY_ORDER_H_
