#ifndef SERVER_REDIS_STREAMS_STREAM_READ_H_
#define SERVER_REDIS_STREAMS_STREAM_READ_H_

#include "absl/status/status.h"
#include "server/redis/command.h"

namespace quorate::redis {

// Runs XREAD or XREADGROUP. It never waits.
absl::Status ReadStreams(const Call& call, bool as_group);
// Refuses BLOCK, as Redis does in scripts but not in a MULTI. It accepts all other commands.
absl::Status CheckStreamReadInScript(const CommandSpec& spec, Arguments arguments);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_READ_H_
