#include "server/watch/waiting_polls.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"

namespace quorate {

void WaitingPolls::Add(OwnedPoll poll) {
  const internal::v1::ChangesRequest& request = poll->request;
  if (empty()) {
    era_ = request.cursor().era();
    checked_ = request.cursor().stamp();
  }
  // The head goes back where another replica takes the place of the one that was here.
  checked_ = std::min(checked_, request.cursor().stamp());
  const std::string_view begin = request.begin();
  const std::string_view end = request.end();
  if (end.size() == begin.size() + 1 && end.back() == '\0' && end.starts_with(begin)) {
    of_keys_.emplace(begin, std::move(poll));
  } else if (!request.routing_key().empty()) {
    of_keys_.emplace(std::string_view(request.routing_key()), std::move(poll));
  } else {
    of_ranges_.push_back(std::move(poll));
  }
}

void WaitingPolls::Take(OwnedPoll poll, std::vector<OwnedPoll>* taken) const {
  internal::v1::WatchCursor& cursor = *poll->request.mutable_cursor();
  if (cursor.era() == era_) {
    cursor.set_stamp(std::max(cursor.stamp(), checked_));
  }
  taken->push_back(std::move(poll));
}

void WaitingPolls::TakeRangesIf(const std::function<bool(const ChangePoll&)>& goes,
                                std::vector<OwnedPoll>* taken) {
  for (OwnedPoll& poll : of_ranges_) {
    if (goes(*poll)) {
      Take(std::move(poll), taken);
    }
  }
  std::erase(of_ranges_, nullptr);
}

std::vector<OwnedPoll> WaitingPolls::TakeIf(const std::function<bool(const ChangePoll&)>& goes) {
  std::vector<OwnedPoll> taken;
  for (auto each = of_keys_.begin(); each != of_keys_.end();) {
    if (goes(*each->second)) {
      Take(std::move(of_keys_.extract(each++).mapped()), &taken);
    } else {
      ++each;
    }
  }
  TakeRangesIf(goes, &taken);
  return taken;
}

std::vector<OwnedPoll> WaitingPolls::TakeAffected(const ChangeFeed& feed, GroupId group) {
  if (empty()) {
    return {};
  }
  const FeedHead head = feed.HeadOf(group).value_or(FeedHead());
  std::vector<ChangeFeed::Row> rows;  // which the keys point into
  std::vector<std::string_view> keys;
  const auto note = [&](const ChangeFeed::Row& row) {
    rows.push_back(row);
    for (const auto& change : row->changes()) {
      keys.emplace_back(change.key());
    }
    if (!row->messages().empty()) {
      keys.emplace_back();  // a poll for messages covers all keys
    }
    return true;
  };
  if (head.era != era_ || head.stamp < checked_ ||
      !feed.Read(group, era_, checked_, head.stamp, note)) {
    return TakeIf([](const ChangePoll& /*poll*/) { return true; });
  }
  std::sort(keys.begin(), keys.end());
  std::vector<OwnedPoll> taken;
  for (const std::string_view key : keys) {
    for (const std::string_view name : {key, RoutingKey(key, RoutingRule::kTag)}) {
      for (auto [each, end] = of_keys_.equal_range(name); each != end;) {
        Take(std::move(of_keys_.extract(each++).mapped()), &taken);
      }
    }
  }
  TakeRangesIf(
      [&keys](const ChangePoll& poll) {
        const std::string_view end = poll.request.end();
        const auto first =
            std::lower_bound(keys.begin(), keys.end(), std::string_view(poll.request.begin()));
        return first != keys.end() && (end.empty() || *first < end);
      },
      &taken);
  checked_ = head.stamp;
  return taken;
}

}  // namespace quorate
