#ifndef SERVER_FRONT_RESP_REQUEST_LANE_H_
#define SERVER_FRONT_RESP_REQUEST_LANE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "server/front/resp/blocked_command.h"
#include "server/front/resp/reply_merger.h"
#include "server/front/resp/requester.h"

namespace quorate::resp {

inline constexpr size_t kRequestCommandsMax = 1024;
inline constexpr std::string_view kPipelineFailedError =
    "TRYAGAIN not done: another command of this pipeline failed";

// Takes a pipeline's commands for one partition to its leader, in order and with one request in
// flight. It gives each command exactly one reply. The Pipeline owns it.
class RequestLane {
 public:
  using WatchedKeys = google::protobuf::RepeatedPtrField<internal::v1::WatchedKey>;

  // What the session learns, beside the replies.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnWatched(const WatchedKeys& keys) = 0;
    // A request has failed. `not_done` is the error of the commands that have not run.
    virtual void OnFailure(bool any_unknown, std::string_view not_done) = 0;
    // Asks for a call of Advance. Only this one may call the lane, or destroy it.
    virtual void OnProgress() = 0;
  };
  // The pointers outlive it.
  struct Parts {
    Port* port;
    Executor* loop;
    ClientState* client;
    Listener* listener;
    std::function<void(size_t place, std::string_view reply)> take_reply;
  };
  struct Item {
    size_t place = 0;  // in the pipeline
    internal::v1::RedisAccess access = internal::v1::REDIS_ACCESS_READ;
    bool may_block = false;
  };

  explicit RequestLane(Parts parts);

  // Takes the content of `command`. Nothing may be in flight.
  void Add(internal::v1::RedisCommand& command, Item item, bool linearizable);
  // Sends the next request if it can. It may answer a blocked command whose time is up.
  void Advance();
  // Refuses the commands that have not begun, now or after the request in flight.
  void Stop();
  // The client has probably gone, so a blocking command must not go on until it finds an element.
  void EndInput();
  void Unblock(bool with_error);

  [[nodiscard]] bool in_flight() const { return in_flight_; }
  [[nodiscard]] bool is_blocked() const { return blocked_ != nullptr && blocked_->has_waited(); }
  [[nodiscard]] size_t reply_bytes() const { return walked_.bytes(); }

 private:
  [[nodiscard]] std::span<const Item> ItemsInWindow() const;
  void SendRequest();
  void Execute(internal::v1::ExecuteRequest request);
  void StartTimeout();
  void WaitOutOutage();
  void OnExecuted(const internal::v1::ExecuteRequest& request,
                  absl::StatusOr<internal::v1::ExecuteResponse> response);
  void TakeResponse(const internal::v1::ExecuteRequest& request,
                    const internal::v1::ExecuteResponse& response);
  // Returns the commands from `first` on to those that wait.
  void PutBack(const internal::v1::ExecuteRequest& request, uint32_t first);
  void Complete(std::string_view replies, size_t count);
  void Fail(const absl::Status& error, bool half_done);

  const Parts parts_;
  Requester requester_;
  std::vector<Item> items_;
  internal::v1::ExecuteRequest request_;  // the commands of items_ that are not in flight
  // How many go into one request. It shrinks if the leader answers only a few at a time.
  size_t window_ = SIZE_MAX;
  bool in_flight_ = false;
  ReplyMerger walked_;  // what earlier partitions have answered to the first command
  std::unique_ptr<BlockedCommand> blocked_;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_REQUEST_LANE_H_
