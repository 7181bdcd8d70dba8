#ifndef SERVER_FRONT_RESP_NATIVE_CALL_H_
#define SERVER_FRONT_RESP_NATIVE_CALL_H_

#include <optional>
#include <string>
#include <vector>

#include "common/callback.h"
#include "server/front/resp/native_command.h"
#include "server/front/resp/requester.h"

namespace quorate::resp {

// Runs one NativeCommand, a few keys at a time. It uses single calls, since batches have no session
// tokens. It repeats a write whose outcome is unknown only where the request id makes that safe.
//
// The session owns it, uses it on its loop, and destroys it early only with the requester.
class NativeCall {
 public:
  // These outlive the call.
  struct Parts {
    Port* port;
    Requester* requester;
    const ClientState* client;
    kv::v1::SessionToken* token;  // null unless the keyspace's read mode is session
  };

  // `done` runs later with the encoded reply, and may destroy the call. If a write may have
  // happened, the outcome of its error is unknown.
  NativeCall(const Parts& parts, NativeCommand command, Callback<std::string> done);
  ~NativeCall();
  NativeCall(const NativeCall&) = delete;
  NativeCall& operator=(const NativeCall&) = delete;

 private:
  // The call for one key.
  struct Step {
    std::string key;
    std::optional<kv::v1::RequestId> id{};
    bool done = false;
    bool unknown = false;  // an attempt may have been applied
    bool found = false;    // or written
    std::string value{};
    int64_t number = 0;  // a sum, a length or a ttl
  };

  [[nodiscard]] bool writes() const { return command_.call != NativeCommand::Call::kGet; }
  [[nodiscard]] bool KeyspaceDeduplicates() const;
  [[nodiscard]] bool IsSafeToRepeat() const;
  void BeginSteps();
  void SendSteps();
  template <class Request>
  void Send(Step* step);
  void OnValue(Step* step, kv::v1::GetResponse& response);
  void OnError(Step* step, const absl::Status& error);
  void Remember(const kv::v1::SessionToken& token) const;
  void EndSteps();
  void WriteReply(const Step& step);
  void Fail();

  const Parts parts_;
  NativeCommand command_;
  Callback<std::string> done_;
  size_t next_key_ = 0;
  std::vector<Step> steps_;
  size_t unanswered_ = 0;
  absl::Status error_;  // of one of the last attempts
  bool wrote_ = false;
  int64_t count_ = 0;
  std::string reply_;
  size_t value_bytes_ = 0;  // counted in the port's total
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_NATIVE_CALL_H_
