#include "server/front/resp/channel_table.h"

#include <algorithm>

#include "server/redis/glob.h"

namespace quorate::resp {
namespace {

// For one message, each pattern has a few steps of its own, so that costly ones harm few others.
// It takes the rest from those that all share.
constexpr int64_t kOwnPatternSteps = 256;
constexpr int64_t kSharedPatternSteps = 1 << 20;
constexpr int64_t kPatternStepsMax = 1 << 16;
// For the replies to PUBLISH and PUBSUB CHANNELS. Listing a byte is a step too.
constexpr int64_t kCountingStepsMax = 1 << 16;
constexpr int64_t kListingStepsMax = 1 << 24;

bool IsPatternKey(std::string_view key) {
  return redis::KindOfChannel(key) == redis::ChannelKind::kPattern;
}

std::string_view NameInKey(std::string_view key) { return key.substr(1); }

}  // namespace

void ChannelTable::Add(const std::string& key, uint64_t client) {
  (IsPatternKey(key) ? patterns_ : channels_)[key].insert(client);
}

void ChannelTable::Remove(const std::string& key, uint64_t client) {
  Entries& entries = IsPatternKey(key) ? patterns_ : channels_;
  const auto entry = entries.find(key);
  entry->second.erase(client);
  if (entry->second.empty()) {
    entries.erase(entry);
  }
}

ChannelTable::Matches ChannelTable::Match(std::string_view channel_key) const {
  Matches matches;
  if (const auto entry = channels_.find(channel_key); entry != channels_.end()) {
    matches.found.push_back(&*entry);
  }
  if (redis::KindOfChannel(channel_key) != redis::ChannelKind::kPlain) {
    return matches;
  }
  int64_t shared = kSharedPatternSteps;
  for (const auto& entry : patterns_) {
    const int64_t allowed = std::clamp(shared, kOwnPatternSteps, kPatternStepsMax);
    int64_t left = allowed;
    if (redis::GlobMatches(NameInKey(entry.first), NameInKey(channel_key), &left)) {
      matches.found.push_back(&entry);
    } else if (left < 0) {
      matches.undecided.insert(entry.second.begin(), entry.second.end());
    }
    shared -= allowed - left;
  }
  matches.steps = patterns_.size() + static_cast<size_t>(kSharedPatternSteps - shared);
  return matches;
}

size_t ChannelTable::CountReceivers(std::string_view channel_key) const {
  size_t count = CountClients(channel_key);
  int64_t left =
      redis::KindOfChannel(channel_key) == redis::ChannelKind::kPlain ? kCountingStepsMax : 0;
  for (auto entry = patterns_.begin(); entry != patterns_.end() && left > 0; ++entry) {
    if (redis::GlobMatches(NameInKey(entry->first), NameInKey(channel_key), &left)) {
      count += entry->second.size();
    }
  }
  return count;
}

size_t ChannelTable::CountClients(std::string_view key) const {
  const Entries& entries = IsPatternKey(key) ? patterns_ : channels_;
  const auto entry = entries.find(key);
  return entry == entries.end() ? 0 : entry->second.size();
}

absl::Status ChannelTable::List(redis::ChannelKind kind, std::string_view pattern,
                                redis::ReplyWriter reply) const {
  std::vector<std::string_view> names;
  int64_t left = kListingStepsMax;
  for (const auto& [key, clients] : channels_) {
    if (redis::KindOfChannel(key) == kind && redis::GlobMatches(pattern, NameInKey(key), &left)) {
      names.push_back(NameInKey(key));
      left -= std::ssize(key);
    }
    if (left < 0) {
      return redis::CommandError(
          "ERR there are too many channels to list; use a narrower or simpler pattern");
    }
  }
  reply.Array(names.size());
  for (const std::string_view name : names) {
    reply.Bulk(name);
  }
  return absl::OkStatus();
}

absl::Status ChannelTable::Describe(redis::Arguments arguments, redis::ReplyWriter reply) const {
  const std::string name = redis::LowerCase(arguments[1]);
  const redis::Arguments rest = arguments.subspan(2);
  const auto kind =
      name.starts_with("shard") ? redis::ChannelKind::kShard : redis::ChannelKind::kPlain;
  if (name == "channels" || name == "shardchannels") {
    return rest.size() > 1 ? redis::ArityError("pubsub|" + name)
                           : List(kind, rest.empty() ? "*" : rest[0], reply);
  }
  if (name == "numsub" || name == "shardnumsub") {
    reply.Array(2 * rest.size());
    for (const std::string_view channel : rest) {
      reply.Bulk(channel);
      reply.Integer(static_cast<int64_t>(CountClients(redis::ChannelKey(kind, channel))));
    }
    return absl::OkStatus();
  }
  if (name == "numpat") {
    reply.Integer(std::ssize(patterns_));
  } else if (name == "help") {
    reply.Raw(
        "*6\r\n+PUBSUB <subcommand> [<arg> ...]. Subcommands are:\r\n"
        "+CHANNELS\r\n+NUMPAT\r\n+NUMSUB\r\n+SHARDCHANNELS\r\n+SHARDNUMSUB\r\n");
  } else {
    return redis::UnknownSubcommandError(arguments);
  }
  return rest.empty() ? absl::OkStatus() : redis::ArityError("pubsub|" + name);
}

}  // namespace quorate::resp
