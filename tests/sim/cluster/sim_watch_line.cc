#include "tests/sim/cluster/sim_watch_line.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "proto/error_detail.h"

namespace quorate::sim {

// Both ends of one call. Held by the client's line, by the process that serves it, and by what is
// on its way between them.
class WatchConnection : public std::enable_shared_from_this<WatchConnection> {
 public:
  WatchConnection(WatchWay way, kv::v1::WatchRequest request)
      : way_(std::move(way)), request_(std::move(request)) {}

  void Next(client::Done<kv::v1::WatchResponse> done) {
    done_ = std::move(done);
    if (!std::exchange(asked_, true) && !way_.network->IsUp(way_.address)) {
      Fail(MakeError(kv::v1::REASON_WRONG_NODE, kv::v1::OUTCOME_NOT_DONE, "connection refused"));
    } else if (!failure_.ok()) {
      Fail(failure_);
    } else {
      Send(Toward::kNode, request_.ByteSizeLong(), [this] { Serve(); });
    }
  }

  // By the client. The node hears of it, or misses its pings.
  void Close() {
    closed_ = true;
    done_ = nullptr;
    way_.network->Deliver(way_.client, way_.address, [self = shared_from_this()] { self->End(); });
    way_.scheduler->After(kPingsMissed, "watch/pings missed", kNoNode,
                          [self = shared_from_this()] { self->End(); });
  }

  void Break(bool told) {
    End();
    if (told) {
      way_.network->Deliver(way_.address, way_.client,
                            [self = shared_from_this()] { self->Take(Reset()); });
    }
  }

 private:
  enum class Toward : uint8_t { kNode, kClient };
  struct Segment {
    Toward toward;
    size_t bytes;
    Task arrive;  // null once it has
  };

  static constexpr Duration kResendAfter = std::chrono::milliseconds(200);
  static constexpr Duration kResendAfterMax = std::chrono::seconds(3);
  static constexpr Duration kPingsMissed = std::chrono::seconds(20);

  static absl::Status Reset() { return absl::UnavailableError("connection reset by peer"); }

  void Send(Toward toward, size_t bytes, Task arrive) {
    Transmit(std::make_shared<Segment>(Segment{toward, bytes, std::move(arrive)}), kResendAfter);
  }

  // Until it has arrived, or its sender is no more.
  void Transmit(const std::shared_ptr<Segment>& segment, Duration wait) {
    const bool up = segment->toward == Toward::kNode;
    if (segment->arrive == nullptr || closed_ || !failure_.ok() || (!up && ended_)) {
      return;
    }
    way_.network->Deliver(
        up ? way_.client : way_.address, up ? way_.address : way_.client,
        [self = shared_from_this(), segment] {
          if (Task arrive = std::exchange(segment->arrive, nullptr)) {
            arrive();
          }
        },
        segment->bytes);
    way_.scheduler->After(wait, "watch/resend", kNoNode,
                          [self = shared_from_this(), segment, wait] {
                            self->Transmit(segment, std::min(2 * wait, kResendAfterMax));
                          });
  }

  // At the node.
  void Serve() {
    if (stream_ == nullptr && !ended_) {
      Open();
    }
    if (stream_ == nullptr) {
      return Break(/*told=*/true);
    }
    stream_->Next([self = shared_from_this()](absl::StatusOr<kv::v1::WatchResponse> answer) {
      self->Answer(std::move(answer));
    });
  }

  void Open() {
    const SimServer server = way_.resolve(way_.address);
    if (server.watches == nullptr) {
      return;
    }
    served_by_ = server.watches;
    number_ = ++served_by_->opened_;
    served_by_->open_[number_] = shared_from_this();
    stream_ = std::make_unique<OpenWatch>(&served_by_->watches_);
    stream_->Begin(&request_, /*caller=*/nullptr);
  }

  void Answer(absl::StatusOr<kv::v1::WatchResponse> answer) {
    size_t bytes = answer.ok() ? answer->ByteSizeLong() : 0;
    if (bytes > way_.message_bytes_max) {
      answer = absl::ResourceExhaustedError("message larger than max");
      bytes = 0;
    }
    Send(Toward::kClient, bytes, [this, sent = std::move(answer)]() mutable {
      if (!sent.ok()) {
        End();
      }
      Take(std::move(sent));
    });
  }

  void End() {
    ended_ = true;
    stream_.reset();
    if (ServedWatches* const process = std::exchange(served_by_, nullptr)) {
      process->open_.erase(number_);
    }
  }

  // At the client.
  void Take(absl::StatusOr<kv::v1::WatchResponse> answer) {
    if (!failure_.ok()) {
      answer = failure_;
    }
    failure_ = answer.status();
    if (auto done = std::exchange(done_, nullptr)) {
      done(std::move(answer));
    }
  }

  void Fail(const absl::Status& status) {
    way_.scheduler->After(std::chrono::microseconds(200), "watch/failed", kNoNode,
                          [self = shared_from_this(), status] { self->Take(status); });
  }

  const WatchWay way_;
  const kv::v1::WatchRequest request_;
  // The client's end.
  client::Done<kv::v1::WatchResponse> done_;
  absl::Status failure_;
  bool asked_ = false;
  bool closed_ = false;
  // The node's.
  ServedWatches* served_by_ = nullptr;
  uint64_t number_ = 0;
  std::unique_ptr<OpenWatch> stream_;
  bool ended_ = false;
};

namespace {

class SimWatchLine final : public client::WatchChannel {
 public:
  explicit SimWatchLine(std::shared_ptr<WatchConnection> connection)
      : connection_(std::move(connection)) {}
  ~SimWatchLine() override { connection_->Close(); }
  SimWatchLine(const SimWatchLine&) = delete;
  SimWatchLine& operator=(const SimWatchLine&) = delete;

  void Next(client::Done<kv::v1::WatchResponse> done) override {
    connection_->Next(std::move(done));
  }

 private:
  const std::shared_ptr<WatchConnection> connection_;
};

}  // namespace

void ServedWatches::BreakAll(bool told) {
  for (const auto& [number, connection] : std::exchange(open_, {})) {
    connection->Break(told);
  }
}

std::unique_ptr<client::WatchChannel> OpenWatchLine(WatchWay way,
                                                    const kv::v1::WatchRequest& request) {
  return std::make_unique<SimWatchLine>(std::make_shared<WatchConnection>(std::move(way), request));
}

}  // namespace quorate::sim
