// The requests of the Redis workloads, as text and on the wire. A request is atomic, and uses the
// keys a, b and c of one group:
//
//   GET a · MGET a b c · SET a 5 [NX] [PX 30] · INCR a · APPEND a 7 · GETDEL a · RENAME a b
//   PERSIST a · WATCH a
//   EXEC INCR a , GET b      these commands between MULTI and EXEC
//   EVAL INCR a , GET b      a script that calls them, and returns their replies
//
// A reply is its RESP2 lines joined by '|', with "nil" or the text for a bulk string: "*2|:6|nil".
#ifndef TESTS_SIM_CHECKERS_REDIS_REQUEST_H_
#define TESTS_SIM_CHECKERS_REDIS_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"
#include "tests/sim/checkers/history.h"

namespace quorate::sim {

inline constexpr size_t kRedisKeys = 3;
inline constexpr char kRedisReadAll[] = "MGET a b c";
// The reply to an EXEC that a WATCH has stopped.
inline constexpr char kRedisAborted[] = "*-1";

struct RedisRequest {
  enum class Kind : uint8_t { kPlain, kExec, kEval };
  struct Command {
    std::string name{};
    std::vector<size_t> keys{};
    std::string value{};
    bool if_absent = false;
    int64_t ttl_ms = 0;
  };

  // Nothing: the text is not one of the above.
  [[nodiscard]] static std::optional<RedisRequest> Parse(std::string_view text);
  [[nodiscard]] bool MayWrite() const;
  // A ttl in a history is true time. So this lengthens it for a node whose clock runs `clock_rate`
  // times as fast.
  [[nodiscard]] std::string Encode(const std::string& group, double clock_rate) const;
  // Removes the reply from the start of `input`. Nothing: it is not complete yet.
  [[nodiscard]] std::optional<std::string> TakeReply(std::string* input) const;

  Kind kind = Kind::kPlain;
  std::vector<Command> commands{};
};

// Draws what one client does next: one pipeline of requests, or two if the first has a WATCH.
// Requests are joined by " ; ", and pipelines by " | ".
[[nodiscard]] std::string DrawRedisPipelines(Random& random);
[[nodiscard]] std::vector<std::string> SplitText(std::string_view text, std::string_view separator);

// An empty `reply` means that the connection broke, or that the client gave up.
[[nodiscard]] HistoryEnd OutcomeOfRedisReply(std::string_view reply);
void EndRedisRequest(History* history, size_t operation, const std::string& reply,
                     std::chrono::nanoseconds now);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_REDIS_REQUEST_H_
