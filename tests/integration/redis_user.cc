// The `redis` workload of history_load.
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <set>
#include <thread>
#include <utility>

#include "tests/integration/history_user.h"
#include "tests/sim/checkers/redis_request.h"

namespace quorate {
namespace {

class RedisUser final : public HistoryUser {
 public:
  RedisUser(HistoryRecord* record, const HistoryTarget& target, uint64_t seed)
      : HistoryUser(record, target, seed), endpoints_(target.redis_endpoints) {}
  ~RedisUser() override { Disconnect(); }

  void ReadAll() override {
    std::vector<std::string> groups;
    for (uint64_t group = first_group_; group < OldestHotGroup() + kHotGroups; ++group) {
      groups.push_back(std::to_string(group));
    }
    ReadEach(groups, [this](const std::string& group) {
      return Connect() && Exchange(group, sim::kRedisReadAll, kReplyWithin);
    });
  }

 private:
  // A group takes writes for so many seconds, so that few of them have an unknown outcome.
  static constexpr uint64_t kHotGroups = 3;
  // Longer than a node retries.
  static constexpr std::chrono::nanoseconds kReplyWithin = std::chrono::seconds(7);
  static constexpr double kClockRateMax = 1.01;

  static uint64_t OldestHotGroup() {
    return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch() /
                                 std::chrono::seconds(1));
  }

  void Next(std::chrono::nanoseconds timeout) override {
    if (!Connect()) {
      return;
    }
    const bool is_old = Chance(random_, 0.1);
    const std::string group = std::to_string(
        is_old ? first_group_ + UniformBelow(random_, OldestHotGroup() - first_group_ + 1)
               : OldestHotGroup() + UniformBelow(random_, kHotGroups));
    const std::string pipelines =
        is_old || in_doubt_.contains(group) ? sim::kRedisReadAll : sim::DrawRedisPipelines(random_);
    for (const std::string& pipeline : sim::SplitText(pipelines, " | ")) {
      if (!Exchange(group, pipeline, Chance(random_, 0.5) ? timeout : kReplyWithin)) {
        return;
      }
      std::this_thread::sleep_for(UniformDuration(random_, {}, std::chrono::milliseconds(5)));
    }
  }

  // False: a request was not served, and the connection is closed.
  bool Exchange(const std::string& group, const std::string& pipeline,
                std::chrono::nanoseconds timeout) {
    std::vector<std::pair<size_t, sim::RedisRequest>> sent;
    std::string bytes;
    for (const std::string& text : sim::SplitText(pipeline, " ; ")) {
      sent.emplace_back(record_->Begin({.process = record_->NewNumber(),
                                        .key = group,
                                        .op = sim::HistoryOp::kRedis,
                                        .expected = text,
                                        .session = session_,
                                        .node = endpoint_}),
                        sim::RedisRequest::Parse(text).value());
      // The hash tag keeps a group in one partition of a redis-cluster keyspace.
      bytes += sent.back().second.Encode("{" + group + "}", kClockRateMax);
    }
    if (send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL) != std::ssize(bytes)) {
      Disconnect();
    }
    bool is_served = true;
    for (const auto& [operation, request] : sent) {
      const std::string reply = AwaitReply(request, timeout);
      record_->EndWithReply(operation, reply);
      const sim::HistoryEnd outcome = sim::OutcomeOfRedisReply(reply);
      is_served = is_served && outcome == sim::HistoryEnd::kOk;
      if (outcome == sim::HistoryEnd::kInfo) {
        in_doubt_.insert(group);
      }
      record_->Count(outcome == sim::HistoryEnd::kInfo   ? "unknown"
                     : outcome == sim::HistoryEnd::kFail ? "failed"
                     : request.MayWrite()                ? "write"
                                                         : "read");
    }
    if (!is_served) {
      Disconnect();
    }
    return is_served;
  }

  // Empty: none came.
  std::string AwaitReply(const sim::RedisRequest& request, std::chrono::nanoseconds timeout) {
    while (socket_ >= 0) {
      if (const auto reply = request.TakeReply(&input_)) {
        return *reply;
      }
      std::array<char, 4096> buffer{};
      const ssize_t size = CanRead(timeout) ? recv(socket_, buffer.data(), buffer.size(), 0) : 0;
      if (size > 0) {
        input_.append(buffer.data(), static_cast<size_t>(size));
      } else {
        Disconnect();
      }
    }
    return "";
  }

  [[nodiscard]] bool CanRead(std::chrono::nanoseconds timeout) const {
    pollfd wanted{.fd = socket_, .events = POLLIN, .revents = 0};
    return poll(&wanted, 1, static_cast<int>(timeout / std::chrono::milliseconds(1))) > 0;
  }

  // Mostly keeps a connection that is still open.
  bool Connect() {
    if (socket_ >= 0 && !CanRead({}) && Chance(random_, 0.98)) {
      return true;
    }
    Disconnect();
    endpoint_ = endpoints_[UniformBelow(random_, endpoints_.size())];
    session_ = std::to_string(record_->NewNumber());
    const size_t colon = endpoint_.rfind(':');
    addrinfo* found = nullptr;
    if (getaddrinfo(endpoint_.substr(0, colon).c_str(), endpoint_.substr(colon + 1).c_str(),
                    nullptr, &found) != 0) {
      return false;
    }
    socket_ = socket(found->ai_family, SOCK_STREAM, 0);
    const timeval limit{.tv_sec = 0, .tv_usec = 500'000};
    if (setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0 ||
        connect(socket_, found->ai_addr, found->ai_addrlen) != 0) {
      Disconnect();
    }
    freeaddrinfo(found);
    return socket_ >= 0;
  }

  void Disconnect() {
    if (socket_ >= 0) {
      close(std::exchange(socket_, -1));
    }
    input_.clear();
  }

  const std::vector<std::string> endpoints_;
  const uint64_t first_group_ = OldestHotGroup();
  // The groups in which this user has had an unknown outcome. It only reads them from then on.
  std::set<std::string> in_doubt_;
  int socket_ = -1;
  std::string endpoint_;
  std::string session_;
  std::string input_;
};

}  // namespace

std::unique_ptr<HistoryUser> NewRedisUser(HistoryRecord* record, HistoryTarget target,
                                          uint64_t seed) {
  return std::make_unique<RedisUser>(record, target, seed);
}

}  // namespace quorate
