#include "tools/kvctl/redis/stream_reader.h"

#include <algorithm>
#include <map>

#include "fmt/format.h"
#include "tools/kvctl/redis/redis_url.h"

namespace quorate::kvctl {

StreamReader::Id StreamReader::IdOf(const RedisReply& reply) {
  const std::string_view text = reply.text;
  const size_t dash = text.find('-');
  return {ParseRedisNumber(text.substr(0, dash)).value_or(0),
          ParseRedisNumber(text.substr(dash + 1)).value_or(0)};
}

void StreamReader::Ask(const std::string& key, size_t count, std::vector<RedisCommand>* commands) {
  if (final_steps_.empty()) {
    commands->push_back({"XINFO", "STREAM", key});
    commands->push_back({"XINFO", "GROUPS", key});
    return;
  }
  count_ = std::max<size_t>(count / (groups_.size() + 1), 1);
  commands->push_back({"XRANGE", key, start_, "+", "COUNT", std::to_string(count_)});
  for (const std::string& group : groups_) {
    commands->push_back({"XPENDING", key, group, start_, "+", std::to_string(count_)});
  }
  for (size_t i = 0; i < groups_.size() && start_ == "-"; ++i) {
    commands->push_back({"XINFO", "CONSUMERS", key, groups_[i]});
  }
}

bool StreamReader::Take(std::span<const RedisReply> replies, std::vector<CopyStep>* steps) {
  if (final_steps_.empty()) {
    TakeHeader(replies[0], replies[1], steps);
    return false;
  }
  const size_t lists = groups_.size() + 1;
  for (size_t i = lists; i < replies.size(); ++i) {
    for (const RedisReply& consumer : replies[i].elements) {
      steps->push_back(
          {{"XGROUP", "CREATECONSUMER", groups_[i - lists], consumer.Field("name").text}, true});
    }
  }
  const bool is_complete = TakeEntries(replies.first(lists), steps);
  if (is_complete) {
    steps->insert(steps->end(), final_steps_.begin(), final_steps_.end());
  }
  return is_complete;
}

void StreamReader::TakeHeader(const RedisReply& stream, const RedisReply& groups,
                              std::vector<CopyStep>* steps) {
  const RedisReply& last = stream.Field("last-generated-id");
  last_id_ = IdOf(last);
  if (has_counters_) {  // an earlier XSETID may have put the last id below the deleted one
    const RedisReply& deleted = stream.Field("max-deleted-entry-id");
    final_steps_.push_back(
        {{"XSETID", IdOf(deleted) > last_id_ ? deleted.text : last.text, "ENTRIESADDED",
          std::to_string(stream.Field("entries-added").integer), "MAXDELETEDID", deleted.text}});
  }
  final_steps_.push_back({{"XSETID", last.text}});
  // This creates the stream even if it has neither entries nor groups.
  steps->push_back({{"XGROUP", "CREATE", "new", "0", "MKSTREAM"}});
  steps->push_back({{"XGROUP", "DESTROY", "new"}});
  for (const RedisReply& group : groups.elements) {
    const std::string& name = groups_.emplace_back(group.Field("name").text);
    steps->push_back({{"XGROUP", "CREATE", name, "0"}, true});
    RedisCommand place = {"XGROUP", "SETID", name, group.Field("last-delivered-id").text};
    if (const RedisReply& read = group.Field("entries-read"); has_counters_ && !read.is_null()) {
      place.insert(place.end(), {"ENTRIESREAD", std::to_string(read.integer)});
    }
    final_steps_.push_back({std::move(place), true});
  }
}

// lists[0] has entries, and the others the pending entries of each group.
bool StreamReader::TakeEntries(std::span<const RedisReply> lists, std::vector<CopyStep>* steps) {
  constexpr Id kHighest = {UINT64_MAX, UINT64_MAX};
  Id end = kHighest;  // all lists are complete up to here
  std::map<Id, std::map<size_t, const RedisReply*>> rows;
  for (size_t i = 0; i < lists.size(); ++i) {
    for (const RedisReply& row : lists[i].elements) {
      rows[IdOf(row[0])][i] = &row;
    }
    if (lists[i].elements.size() >= count_) {
      end = std::min(end, IdOf(lists[i].elements.back()[0]));
    }
  }
  rows.erase(rows.upper_bound(end), rows.end());
  for (auto& [id, by_list] : rows) {
    const std::string text = fmt::format("{}-{}", id.first, id.second);
    const auto entry = by_list.extract(0);
    if (entry.empty()) {  // it is deleted but still pending, and XCLAIM needs it to exist
      steps->push_back({{"XADD", text, "", ""}, true});
    } else if (id > last_id_) {
      return true;
    } else {
      has_entries_ = true;
      steps->push_back({{"XADD", text}});
      for (const RedisReply& word : (*entry.mapped())[1].elements) {
        steps->back().words.push_back(word.text);
      }
    }
    for (const auto& [list, row] : by_list) {
      steps->push_back(
          {{"XCLAIM", groups_[list - 1], (*row)[1].text, "0", text, "FORCE", "JUSTID", "RETRYCOUNT",
            std::to_string((*row)[3].integer), "IDLE", std::to_string((*row)[2].integer)},
           true});
    }
    if (entry.empty()) {  // XDEL raises the highest deleted id, which XSETID cannot reset to 0
      steps->push_back(
          {has_entries_ ? RedisCommand{"XDEL", text} : RedisCommand{"XTRIM", "MAXLEN", "0"}, true});
    }
  }
  start_ = fmt::format("({}-{}", end.first, end.second);
  return end == kHighest;
}

}  // namespace quorate::kvctl
