#ifndef SERVER_FRONT_RESP_CHANNEL_TABLE_H_
#define SERVER_FRONT_RESP_CHANNEL_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/redis/channel.h"
#include "server/redis/command.h"

namespace quorate::resp {

// Who has subscribed to what, in one keyspace at this node. Keys are those of redis::ChannelKey.
// The MessageHub owns it, and uses it under its lock.
class ChannelTable {
 public:
  using Clients = std::set<uint64_t>;
  using Entries = std::map<std::string, Clients, std::less<>>;

  // The pointers are valid until the table changes.
  struct Matches {
    std::vector<const Entries::value_type*> found;
    Clients undecided;  // one of their patterns ran out of steps
    size_t steps = 0;
  };

  void Add(const std::string& key, uint64_t client);
  // The client must have this subscription.
  void Remove(const std::string& key, uint64_t client);

  [[nodiscard]] Matches Match(std::string_view channel_key) const;
  // Returns the reply to PUBLISH. It is too low if the patterns take many steps.
  [[nodiscard]] size_t CountReceivers(std::string_view channel_key) const;
  [[nodiscard]] size_t CountClients(std::string_view key) const;
  // Answers PUBSUB. The message of an error replaces the reply.
  absl::Status Describe(redis::Arguments arguments, redis::ReplyWriter reply) const;

  [[nodiscard]] bool empty() const { return channels_.empty() && patterns_.empty(); }
  [[nodiscard]] size_t patterns() const { return patterns_.size(); }

 private:
  absl::Status List(redis::ChannelKind kind, std::string_view pattern,
                    redis::ReplyWriter reply) const;

  // No entry is empty.
  Entries channels_;
  Entries patterns_;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_CHANNEL_TABLE_H_
