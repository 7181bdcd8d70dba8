#ifndef SERVER_FRONT_HTTP_HTTP_QUERY_H_
#define SERVER_FRONT_HTTP_HTTP_QUERY_H_

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/api_limits.h"
#include "proto/error_detail.h"
#include "server/front/http/http_text.h"
#include "server/service/validate.h"

namespace quorate {

inline absl::Status BadPercent(const std::string& field) {
  return InvalidField(field, "has a % without two hexadecimal digits; write % itself as %25");
}

// The parameters of a query. The caller reads those that it knows, and Finish reports the first
// error. It lives for one request, on its thread.
class QueryParameters {
 public:
  explicit QueryParameters(std::string_view query) {
    for (const std::string_view part : PartsOf(query, '&')) {
      if (!part.empty()) {
        Add(std::string(part));
      }
    }
  }

  std::optional<std::string> Bytes(const std::string& name) {
    known_.push_back(name);
    auto given = given_.extract(name);
    return given.empty() ? std::nullopt : std::optional(std::move(given.mapped()));
  }

  template <class T>
  T Choice(const std::string& name, const std::vector<std::pair<std::string, T>>& choices) {
    const std::optional<std::string> text = Bytes(name);
    std::vector<std::string> words;
    for (const auto& [word, value] : choices) {
      if (text == word) {
        return value;
      }
      if (!word.empty()) {
        words.push_back(word);
      }
    }
    if (text) {
      Refuse(name, fmt::format("must be one of {}", fmt::join(words, ", ")));
    }
    return T();
  }

  bool Flag(const std::string& name) {
    return Choice<bool>(name, {{"", true}, {"true", true}, {"false", false}});
  }

  // 0: not given.
  uint64_t Count(const std::string& name) {
    const std::optional<std::string> text = Bytes(name);
    if (!text) {
      return 0;
    }
    const auto [count, rest] = LeadingNumber(*text);
    if (count == 0 || !rest.empty()) {
      Refuse(name, "must be a positive integer");
    }
    return count;
  }

  // 0: not given.
  uint32_t Milliseconds(const std::string& name) {
    const std::optional<std::string> text = Bytes(name);
    if (!text) {
      return 0;
    }
    const uint64_t time_ms = MillisecondsOf(*text, kTimeoutMsMax);
    if (time_ms == 0) {
      Refuse(name, "must be a time from 1ms to 1h, such as 500ms, 30s, 2m");
    }
    return static_cast<uint32_t>(time_ms);
  }

  // As PutRequest.ttl_ms. "0s" is refused: some would mean "at once" by it, and some "never".
  std::optional<uint64_t> Ttl() {
    const std::optional<std::string> text = Bytes("ttl");
    if (!text) {
      return std::nullopt;
    }
    const uint64_t ttl_ms = MillisecondsOf(*text, kTtlDaysMax * kDayMs);
    if (ttl_ms == 0 && *text != "never") {
      Refuse("ttl", fmt::format("must be a time with its unit from 1ms to {}d, such as 500ms, 30s, "
                                "15m, 12h, 7d; or never, for a key that does not expire",
                                kTtlDaysMax));
    }
    return ttl_ms;
  }

  absl::Status Finish() {
    if (!given_.empty()) {
      // ErrorDetail.field has to be text, which a name may not be.
      Refuse("query", fmt::format("'{}' is not a parameter of this request; it takes {}",
                                  given_.begin()->first, fmt::join(known_, ", ")));
    }
    return mistake_;
  }

 private:
  static constexpr uint64_t kDayMs = 86'400'000;
  static constexpr uint64_t kTtlDaysMax = kTtlMsMax / kDayMs;

  // 0 where there is none.
  static std::pair<uint64_t, std::string> LeadingNumber(const std::string& text) {
    uint64_t number = 0;
    const char* const end = text.data() + text.size();
    const char* const rest = std::from_chars(text.data(), end, number).ptr;
    return {number, std::string(rest, end)};
  }

  // 0: it is no time from 1 ms to `most`.
  static uint64_t MillisecondsOf(const std::string& text, uint64_t most) {
    const std::map<std::string, uint64_t> units = {
        {"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}, {"d", kDayMs}};
    const auto [count, rest] = LeadingNumber(text);
    const auto unit = units.find(rest);
    return unit == units.end() || count > most / unit->second ? 0 : count * unit->second;
  }

  void Add(std::string part) {
    std::replace(part.begin(), part.end(), '+', ' ');
    const size_t equals = part.find('=');
    const auto name = PercentDecoded(part.substr(0, equals));
    const auto value = PercentDecoded(equals == std::string::npos ? "" : part.substr(equals + 1));
    if (!name || !value) {
      mistake_.Update(BadPercent("query"));
    } else if (!given_.emplace(*name, *value).second) {
      Refuse("query", fmt::format("'{}' is given twice", *name));
    }
  }
  void Refuse(const std::string& field, const std::string& why) {
    mistake_.Update(InvalidField(field, why));
  }

  std::map<std::string, std::string> given_;
  std::vector<std::string> known_;
  absl::Status mistake_;
};

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_QUERY_H_
