// The order in which a scan meets keys.
#ifndef SERVER_STORAGE_KEY_ORDER_H_
#define SERVER_STORAGE_KEY_ORDER_H_

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate {

// A comparison for sorted containers too. Bounds are the same either way: `begin` is the smallest
// key that is wanted, `end` the smallest above those, and empty where there is none. Pure.
struct KeyOrder {
  bool reverse = false;

  // Whether `left` is met before `right`.
  bool operator()(std::string_view left, std::string_view right) const {
    return reverse ? right < left : left < right;
  }

  // Leaves of the bounds what is met behind `key`, which is not empty.
  template <class Bounds>
  void GoOnBehind(const std::string& key, Bounds* bounds) const {
    if (reverse) {
      Lower(key, &bounds->end);
    } else {
      bounds->begin = std::max(bounds->begin, key + '\0');
    }
  }
  // Leaves what is met up to and with it.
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
