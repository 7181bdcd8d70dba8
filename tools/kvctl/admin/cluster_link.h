#ifndef TOOLS_KVCTL_ADMIN_CLUSTER_LINK_H_
#define TOOLS_KVCTL_ADMIN_CLUSTER_LINK_H_

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/src/admin/admin_call.h"
#include "common/byte_rate.h"
#include "common/mutex.h"

namespace quorate::kvctl {

class Context;

// Chooses between the timeouts of a ClusterLink.
enum class Patience : uint8_t { kFull, kBrief };

// Hands the results of calls from the client's threads to the one that runs the command.
class ResultInbox {
 public:
  using Result = absl::AnyInvocable<absl::Status()>;

  void Add(Result result);
  [[nodiscard]] bool empty() const;
  // Blocks until there is one.
  [[nodiscard]] Result Take();

 private:
  mutable Mutex mutex_;
  CondVar added_;
  std::deque<Result> results_ ABSL_GUARDED_BY(mutex_);
};

// All that a backup, a restore, a health check or a recovery needs of the cluster and the clock.
// The simulator replaces the waiting, and so runs the same code as kvctl. One thread uses it.
class ClusterLink {
 public:
  struct Options {
    // The timeout of the first call, so that a wrong address is reported soon.
    Duration first_timeout = std::chrono::seconds(5);
    // That of later calls, within which the client retries.
    Duration timeout = std::chrono::minutes(5);
    // That of calls which are likely to fail, or matter little; at most `timeout`.
    Duration brief_timeout = std::chrono::seconds(10);
    uint64_t bytes_per_second = 0;  // of keys and values; 0: unlimited
    // `state` is a keyword for programs.
    std::function<void(std::string_view state, const std::string& text)> notify =
        [](auto... /*unused*/) {};
    // Gets the records and bytes so far, and the total of bytes or 0.
    std::function<void(uint64_t records, uint64_t bytes, uint64_t total)> on_progress =
        [](auto... /*unused*/) {};
  };

  // The pointers must outlive it.
  ClusterLink(client::ClientCore* client, const Clock* clock, Options options);
  virtual ~ClusterLink() = default;

  // Calls an admin method and waits for it.
  template <class Request>
  absl::StatusOr<ResponseOf<Request>> Call(Request request, bool dry_run = false,
                                           Patience patience = Patience::kFull);
  // Returns the client's whole result if `error` is that of a recent call, or else null.
  [[nodiscard]] const client::Result* ResultOf(const absl::Status& error) const;

  // Calls ask(i, handler) for each i below `count`, waits for all, and returns the results by
  // index.
  template <class R, class Ask>
  std::vector<R> WaitForAll(size_t count, Ask ask);
  // The same for one call, ask(handler).
  template <class R, class Ask>
  R Wait(Ask ask) {
    return std::move(
        WaitForAll<R>(1, [&ask](size_t /*i*/, auto done) { ask(std::move(done)); })[0]);
  }
  [[nodiscard]] client::ClientCore& client() const { return *client_; }
  [[nodiscard]] client::AdminOptions admin_options(bool dry_run = false) const {
    return {.timeout = options_.timeout, .dry_run = dry_run};
  }

  // Waits until the byte rate allows more, and counts these bytes against it.
  void Pace(uint64_t bytes);
  // Returns how much one call should carry: about an eighth of a second at the byte rate.
  [[nodiscard]] uint32_t bytes_per_call() const;

  [[nodiscard]] MonotonicTime Now() const { return clock_->Now(); }
  // Goes by the cluster's clock once an answer has told that, and until then by this machine's.
  [[nodiscard]] absl::Time WallNow() const;
  [[nodiscard]] const Options& options() const { return options_; }
  virtual void SleepUntil(MonotonicTime when);

 protected:
  // Called before the inbox is waited for.
  virtual void Await(const ResultInbox& /*inbox*/) {}

 private:
  friend class CallGroup;

  [[nodiscard]] Duration NextTimeout(Patience patience);
  void NoteClusterTime(uint64_t time_us);
  void NoteFailure(client::Result failure);

  client::ClientCore* const client_;
  const Clock* const clock_;
  const Options options_;
  std::optional<ByteRate> rate_;
  bool has_called_ = false;
  std::deque<client::Result> failures_;  // the newest first
  uint64_t cluster_time_us_ = 0;
  MonotonicTime cluster_time_at_{};
};

// Runs several calls at once, and their continuations on the caller's thread. Destroying it
// abandons those that are left.
class CallGroup {
 public:
  explicit CallGroup(ClusterLink* link, Patience patience = Patience::kFull)
      : link_(link), patience_(patience) {}

  // `then` takes the response, and returns a status. It runs inside a later FinishOne.
  template <class Request, class Then>
  void Start(Request request, Then then, bool dry_run = false) {
    using Result = client::AdminResult<Request>;
    ++running_;
    link_->client_->CallAdmin(
        /*address=*/"", std::move(request),
        {.timeout = link_->NextTimeout(patience_), .dry_run = dry_run},
        client::Handler<Result>([link = link_, inbox = inbox_, then](Result ended) {
          inbox->Add([link, then, result = std::move(ended)]() mutable -> absl::Status {
            if (result.ok()) {
              if constexpr (requires(ResponseOf<Request> response) { response.wall_time_us(); }) {
                link->NoteClusterTime(result.response.wall_time_us());
              }
              return then(std::move(result.response));
            }
            // Clients see nothing of any other call, whatever became of it.
            if (!std::is_same_v<Request, kv::v1::FinishRestoreRequest> &&
                !std::is_same_v<Request, kv::v1::ChangeAccessRequest> &&
                !std::is_same_v<Request, kv::v1::ChangeSettingsRequest>) {
              result.outcome = client::Outcome::kNotDone;
            }
            link->NoteFailure(result);
            return result.status;
          });
        }),
        [](ResponseOf<Request> response, Result& result) {
          result.response = std::move(response);
        });
  }

  // Waits for one of the running calls, and returns its error or what its continuation returns.
  absl::Status FinishOne();
  // Waits until at most `left` calls run, or until the first error.
  absl::Status FinishUntil(size_t left);
  [[nodiscard]] size_t running() const { return running_; }

 private:
  ClusterLink* const link_;
  const Patience patience_;
  const std::shared_ptr<ResultInbox> inbox_ = std::make_shared<ResultInbox>();
  size_t running_ = 0;
};

template <class Request>
absl::StatusOr<ResponseOf<Request>> ClusterLink::Call(Request request, bool dry_run,
                                                      Patience patience) {
  ResponseOf<Request> answer;
  CallGroup one(this, patience);
  one.Start(
      std::move(request),
      [&answer](ResponseOf<Request> response) {
        answer = std::move(response);
        return absl::OkStatus();
      },
      dry_run);
  if (absl::Status status = one.FinishOne(); !status.ok()) {
    return status;
  }
  return answer;
}

template <class R, class Ask>
std::vector<R> ClusterLink::WaitForAll(size_t count, Ask ask) {
  std::vector<R> results(count);
  const auto inbox = std::make_shared<ResultInbox>();
  for (size_t i = 0; i < count; ++i) {
    ask(i, client::Handler<R>([inbox, into = &results[i]](R ended) {
          inbox->Add([into, result = std::move(ended)]() mutable {
            *into = std::move(result);
            return absl::OkStatus();
          });
        }));
  }
  for (size_t i = 0; i < count; ++i) {
    Await(*inbox);
    inbox->Take()().IgnoreError();
  }
  return results;
}

// Returns a link with the command's client and timeout. Context::Connect must have succeeded.
[[nodiscard]] ClusterLink LinkOf(Context& context);

// Returns the cluster state without keyspaces. The link's WallNow then goes by the cluster's clock.
absl::StatusOr<kv::v1::GetClusterStateResponse> ReadBareState(ClusterLink* link);
// The same for the sake of the clock alone. A failure is the command's error.
absl::Status LearnClusterTime(Context& context, ClusterLink* link);

[[nodiscard]] bool HasNodeBelow(uint32_t feature_level,
                                const kv::v1::GetClusterStateResponse& cluster);

// Returns the size of a record's key and values.
[[nodiscard]] size_t BytesOf(const kv::v1::StoredRecord& record);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_CLUSTER_LINK_H_
