#ifndef SERVER_FRONT_RESP_SESSION_H_
#define SERVER_FRONT_RESP_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/front/credentials.h"
#include "server/front/resp/byte_queue.h"
#include "server/front/resp/parser.h"
#include "server/front/resp/pipeline.h"
#include "server/front/resp/port.h"
#include "server/front/resp/requester.h"
#include "server/front/resp/subscriber.h"
#include "server/redis/command.h"

namespace quorate::resp {

class NativeCall;

inline constexpr int kWatchedKeysMax = 16384;

// One Redis connection without its socket: bytes go in, and replies come out in order. It gathers
// the waiting commands into a Pipeline.
//
// After -TRYAGAIN, the commands that have already arrived get it too, so that they do not overtake
// the refused one. After -UNKNOWN it also ends, since that write could still overtake later ones.
//
// Its owner uses it only on `loop`, and may destroy it with a request in flight.
class Session final : private Pipeline::Owner {
 public:
  // `changed` runs when the results of the const methods change other than through a call of the
  // owner. It may call the session, but not destroy it.
  Session(Port* port, Executor* loop, Credentials credentials, std::function<void()> changed);
  ~Session() override;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Memory is bounded if the owner calls this only while wants_input().
  void Receive(std::string_view bytes);
  // These three ignore further input, and still answer the request in flight. The commands behind
  // it run; are refused; or are dropped in favour of one last error. A command that blocks gets
  // no reply, nor do those behind it: none of them is done, so the client may send them again.
  void EndInput();
  void Stop();
  void Abort(std::string_view error);

  // Returns the next bytes to send. More may follow once Sent has removed them.
  [[nodiscard]] std::string_view output() const {
    return subscriber_.output().empty() ? output_.front() : subscriber_.output();
  }
  void Sent(size_t bytes);

  [[nodiscard]] bool wants_input() const;
  // Nothing will be added to the output, so the owner closes the connection once that is sent.
  [[nodiscard]] bool finished() const {
    return closing_ && pipeline_.empty() && native_call_ == nullptr && input_.empty() && !parsed_ &&
           subscriber_.drained();
  }
  [[nodiscard]] bool closing() const { return closing_; }
  [[nodiscard]] bool in_flight() const {
    return native_call_ != nullptr || pipeline_.RequestsInFlight() > 0 || subscriber_.waiting();
  }
  [[nodiscard]] bool authenticated() const { return authenticated_; }

 private:
  using Command = internal::v1::RedisCommand;
  using WatchedKeys = Pipeline::WatchedKeys;
  using Pending = Pipeline::Pending;

  static constexpr size_t kCommandOverheadBytes = 128;

  // What has been queued since MULTI.
  struct Transaction {
    Command exec;
    Pending pending;
    size_t bytes = 0;
    bool runs_alone = false;
    bool failed = false;
  };
  // What the cluster state says about the client's keyspace.
  struct Target {
    uint64_t epoch = 0;
    bool exists = false;
    bool native = false;  // it exists, and its routing is not redis
    bool cluster = false;
    uint32_t partitions = 1;
    bool siblings = false;
    bool session_reads = false;
    size_t request_commands_max = kRequestCommandsMax;
    size_t request_bytes_max = size_t{1} << 20;
  };

  // Does all that can be done now.
  void Pump();
  void TakeCommands();
  void AdvanceSubscriber();
  void ReadView(const ClusterView* view);
  void Account();
  [[nodiscard]] bool IsOutputBlocked() const;
  // Returns false if there is no more input.
  bool ParseNext();
  void DropInput();
  // Returns false if the command must wait until the request has been answered.
  bool Take(Command& command);
  [[nodiscard]] bool MayJoinRequest(const redis::CommandSpec& spec) const;
  // Returns the error for a command that needs the keyspace, or nothing if it may be sent.
  [[nodiscard]] std::string RefusalOf(const redis::CommandSpec& spec, size_t arguments) const;
  // Returns false if it is not one of the commands that MULTI does not queue.
  bool TakeControl(const redis::CommandSpec& spec);
  // Returns false if the command must wait for the keyspace's messages to start.
  bool Subscribe(const redis::CommandSpec& spec, redis::Arguments arguments);
  void Queue(const redis::CommandSpec& spec, Command& command);
  void Exec(const redis::CommandSpec& spec);
  void Unwatch();
  void RunOwn(const redis::CommandSpec& spec, redis::Arguments arguments);
  // Returns whether the command must wait for all before it, and those behind it for this one.
  [[nodiscard]] bool RunsAlone(const redis::CommandSpec& spec) const;
  // Completes a command with what only this node knows, and adds to `bytes` what that takes.
  // Returns the encoded reply if it need not run.
  [[nodiscard]] std::string Prepare(const redis::CommandSpec& spec, Command& command,
                                    size_t* bytes);
  void Submit(const redis::CommandSpec& spec, Command& command, Pending pending, size_t bytes);
  void Answer(std::string_view encoded);
  // Answers with an error, which also fails an open MULTI. `name` is that of the command.
  void Reject(std::string_view error, std::string_view name = "");
  void RefuseReceived(std::string_view error);

  void CallNatively(const redis::CommandSpec& spec, redis::Arguments arguments);

  void OnWatched(const WatchedKeys& keys) override { watched_.MergeFrom(keys); }
  void OnReply(const Pending& pending, std::string_view reply) override;
  void OnFailure(bool any_unknown, std::string_view not_done) override;
  void OnProgress() override;

  Port* const port_;
  const std::function<void()> changed_;
  const std::shared_ptr<const internal::v1::Caller> first_caller_;
  ClientState client_;
  Requester requester_;
  Target target_;
  bool authenticated_ = false;
  bool closing_ = false;
  bool is_paused_ = false;  // a timer will try the parsed command again

  ByteQueue input_;
  Parser parser_;
  bool parsed_ = false;          // the parser holds a whole command
  uint64_t received_ = 0;        // bytes so far
  uint64_t command_offset_ = 0;  // where the parser's command begins in them
  uint64_t refused_offset_ = 0;  // commands that begin before this get refusal_
  std::string_view refusal_;     // a literal

  std::unique_ptr<Transaction> transaction_;
  WatchedKeys watched_;
  std::optional<uint32_t> watched_slot_;
  bool watch_failed_ = false;  // so EXEC must fail
  kv::v1::SessionToken session_token_;

  ByteQueue output_;
  Pipeline pipeline_;
  Subscriber subscriber_;
  std::unique_ptr<NativeCall> native_call_;  // no command is taken while it runs
  size_t native_bytes_ = 0;
  std::string native_later_replies_;

  // This session's part of the port's totals.
  size_t counted_input_ = 0;
  size_t counted_output_ = 0;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SESSION_H_
