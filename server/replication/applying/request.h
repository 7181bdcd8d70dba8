// The requests that a replica is working on.
#ifndef SERVER_REPLICATION_APPLYING_REQUEST_H_
#define SERVER_REPLICATION_APPLYING_REQUEST_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "common/callback.h"
#include "kv/v1/errors.pb.h"
#include "raft/types.h"
#include "server/replication/chunk_sizes.h"
#include "server/replication/replica_answers.h"
#include "server/replication/request_trace.h"
#include "server/replication/standing.h"
#include "server/storage/data_store.h"

namespace quorate {

[[nodiscard]] ReadAnswer ReadAnswerOf(std::optional<StoredValue> stored,
                                      kv::v1::ServedBy served_by);

// The reason why a request failed. Its outcome depends on how far the request got.
struct Refusal {
  kv::v1::Reason reason = kv::v1::REASON_UNSPECIFIED;
  std::string message;
  NodeId leader_node{};         // for NOT_LEADER; the service adds the address
  uint32_t retry_delay_ms = 0;  // 0: no advice
  std::string_view field{};     // a literal
};
// Returns the refusal of a replica that `fault` has taken out of service.
[[nodiscard]] Refusal Quarantined(std::string_view fault);
[[nodiscard]] Refusal NotLeader(NodeId leader_node);
// Returns the refusal of a replica that is fenced or unopened. All clients retry its reason.
[[nodiscard]] Refusal ClosedForCutover();
// For a read that meets a record whose expiry is not logged in time (HostContext::OverdueThrough).
[[nodiscard]] Refusal ExpiryNotLogged();
// Returns the refusal of a read that would wait until its replica has room to apply its log. All
// clients retry its reason, and another replica may serve them.
[[nodiscard]] Refusal NoRoomToApply();
// How long a client should wait after a full queue has refused its request.
inline constexpr uint32_t kQueueFullDelayMs = 20;
[[nodiscard]] Refusal QueueFull(std::string message);
// Returns the refusal for Raft's `error`: the leader is handing over, or its queue is full.
[[nodiscard]] Refusal NotProposed(const absl::Status& error);
[[nodiscard]] Refusal TooManyReads(uint32_t retry_delay_ms);

[[nodiscard]] absl::Status ErrorOf(const Refusal& refusal, kv::v1::Outcome outcome);

// The answer to a write whose request id may have left the deduplication table.
[[nodiscard]] absl::Status RequestIdExpired();
// The answer to a write whose request id belongs to another write.
[[nodiscard]] absl::Status RequestIdReused();

// A request that awaits its answer. Several loops may race to answer it, as when the apply loop has
// the result just as the worker sees the deadline pass. The first to claim it wins.
//
// The loops share ownership. Non-atomic members belong to the current stage: the caller, then the
// worker, then (for reads) the apply loop or a reader.
class OpenRequest {
 public:
  // The request's key in the worker's DeadlineQueue. `number` is 0 while it is not queued.
  struct DeadlineTicket {
    MonotonicTime when;
    uint64_t number = 0;
    friend auto operator<=>(const DeadlineTicket&, const DeadlineTicket&) = default;
  };

  OpenRequest(GroupId group, CallOptions options) : group_(group), options_(options) {}
  virtual ~OpenRequest() = default;
  OpenRequest(const OpenRequest&) = delete;
  OpenRequest& operator=(const OpenRequest&) = delete;

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] MonotonicTime deadline() const { return options_.deadline; }
  [[nodiscard]] bool sampled() const { return options_.sampled; }
  [[nodiscard]] virtual bool is_write() const = 0;

  // Returns whether the request was answered or failed. Thread-safe.
  [[nodiscard]] bool ended() const { return claimed_.load(std::memory_order_acquire); }
  // Fails the request, unless it has ended. Thread-safe.
  void Refuse(const Refusal& refusal);

  // Describes what the request was waiting for when its deadline passed. Worker only.
  [[nodiscard]] const char* WhyLate() const;

  DeadlineTicket ticket;    // worker only
  bool has_waited = false;  // for a lock; worker only
  StageTimes stages;

 protected:
  // Returns true to exactly one caller, which must then answer. Completes the request's trace.
  [[nodiscard]] bool Claim();
  virtual void Finish(absl::Status error) = 0;
  [[nodiscard]] virtual kv::v1::Outcome OutcomeNow() const = 0;

 private:
  const GroupId group_;
  const CallOptions options_;
  std::atomic<bool> claimed_{false};
};

// Command.wall_ms_min and wall_ms_max.
struct CommandWallTimes {
  uint64_t ms_min = 0;
  uint64_t ms_max = 0;
};

// A pending write and its encoded command.
class WriteRequest final : public OpenRequest {
 public:
  // Encodes the command, except for its time fields, on the calling thread.
  WriteRequest(GroupId group, internal::v1::Command command, CallOptions options,
               Callback<WriteAnswer> done, ChunkSizes sizes = {});
  ~WriteRequest() override;

  // Adds the write's size to the node's and the group's counters until it is destroyed. `of_group`
  // must live as long as `all`. Call this once, before enqueuing. Returns false and counts nothing
  // if the group has used its share of `most` (fair_share.h) or the node is full. A write is always
  // admitted if it is the only one.
  [[nodiscard]] bool Charge(std::shared_ptr<std::atomic<size_t>> all, std::atomic<size_t>* of_group,
                            size_t most);

  [[nodiscard]] bool is_write() const override { return true; }
  // Moves the put of `next` into this write's command, which becomes a non-atomic batch, so that
  // one log entry serves both. Returns false unless both are small unconditional puts whose request
  // ids can share a row of the deduplication table. The worker calls it before TakePayload.
  [[nodiscard]] bool Absorb(WriteRequest& next);
  // Sets Command.request_id_is_ahead. The worker calls it before TakePayload.
  void MarkRequestIdAhead();
  // Appends the time fields and returns the entry's payload. The worker calls it once.
  [[nodiscard]] std::shared_ptr<const std::string> TakePayload(uint64_t stamp, uint64_t elapsed_us,
                                                               CommandWallTimes wall = {});
  // Returns the chunks of a large command, or none. TakePayload then has only the rest of it.
  [[nodiscard]] std::vector<std::shared_ptr<const std::string>> TakeChunks() {
    return std::exchange(chunks_, {});
  }
  // Called by the worker. From now on, a failure has an unknown outcome.
  void MarkProposed(raft::Term term, raft::LogIndex index);

  // Called by the apply loop if a lock kept the entry from being applied. The write counts as not
  // proposed again, and will have an entry of its own. `first` has the entry's command, so it must
  // be the last to be retracted.
  void Retract(WriteRequest& first);

  [[nodiscard]] bool shares_entry() const { return step_.has_value(); }
  [[nodiscard]] bool proposed() const { return proposed_.load(std::memory_order_relaxed); }
  [[nodiscard]] raft::Term term() const { return term_; }
  [[nodiscard]] raft::LogIndex index() const { return index_; }
  // Returns the decoded payload, so that the proposer need not parse it to apply it. Of the writes
  // that share an entry, only the first has it.
  [[nodiscard]] const internal::v1::Command& command() const { return command_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

  // Takes this write's part out of the answer to its entry.
  [[nodiscard]] absl::StatusOr<WriteAnswer> PartOf(absl::StatusOr<WriteAnswer>& of_entry) const;
  // Called by the apply loop. Unlike Refuse, it does not change the outcome that an error carries.
  void Answer(absl::StatusOr<WriteAnswer> answer);

  std::optional<size_t> rewritten_bytes;  // see rewrites.h; unset until they are measured
  MonotonicTime counted_until;  // the local time up to which its entry advances the group time
  std::shared_ptr<void> reserved_space;  // from DiskSpace, while it is proposed
  std::shared_ptr<void> cache_room;      // from the CacheKeeper

 private:
  void Finish(absl::Status error) override { done_(std::move(error)); }
  [[nodiscard]] kv::v1::Outcome OutcomeNow() const override {
    return proposed() ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE;
  }

  // Returns the encoded size.
  size_t Encode();
  void AddStep(WriteRequest& from);

  internal::v1::Command command_;
  std::optional<int> step_;  // its place in the batch, if it shares an entry
  size_t absorbed_bytes_ = 0;
  const ChunkSizes sizes_;
  std::vector<std::shared_ptr<const std::string>> chunks_;
  std::string encoded_;  // what follows `chunks_`
  size_t bytes_ = 0;
  std::shared_ptr<std::atomic<size_t>> charged_;  // null: nothing was counted
  std::atomic<size_t>* charged_to_group_ = nullptr;
  raft::Term term_;
  raft::LogIndex index_;
  std::atomic<bool> proposed_{false};
  Callback<WriteAnswer> done_;
};

// A request to transfer the group's leadership to a given node.
class TransferRequest final : public OpenRequest {
 public:
  TransferRequest(GroupId group, NodeId to_node, CallOptions options,
                  absl::AnyInvocable<void(absl::Status)> done)
      : OpenRequest(group, options), to_node_(to_node), done_(std::move(done)) {}

  [[nodiscard]] bool is_write() const override { return false; }
  [[nodiscard]] NodeId to_node() const { return to_node_; }
  // Reports success: leadership has left this node, or the target already leads.
  void Answer();

 private:
  void Finish(absl::Status error) override { done_(std::move(error)); }
  // A transfer changes no data, so a retry is harmless.
  [[nodiscard]] kv::v1::Outcome OutcomeNow() const override { return kv::v1::OUTCOME_NOT_DONE; }

  const NodeId to_node_;
  absl::AnyInvocable<void(absl::Status)> done_;
};

// A read of one key, of several keys at one moment, of one page, or of an owner's
// digest.
class ReadRequest final : public OpenRequest {
 public:
  struct Get {
    std::string key;
    Callback<ReadAnswer> done;
  };
  struct GetMany {
    std::vector<std::string> keys;
    size_t bytes_max = 0;
    Callback<std::vector<ReadAnswer>> done;
  };
  struct Page {
    PageQuery query;
    Callback<PageAnswer> done;
  };

  struct Digest {
    Callback<DigestAnswer> done;
  };

  using What = std::variant<Get, GetMany, Page, Digest>;

  ReadRequest(GroupId group, CallOptions options, What what)
      : OpenRequest(group, options), what_(std::move(what)) {
    if (page() != nullptr && page()->query.applied_from) {
      applied_from = raft::LogIndex(*page()->query.applied_from);
    }
  }

  [[nodiscard]] bool is_write() const override { return false; }
  [[nodiscard]] const Get* get() const { return std::get_if<Get>(&what_); }
  [[nodiscard]] const GetMany* get_many() const { return std::get_if<GetMany>(&what_); }
  [[nodiscard]] const Page* page() const { return std::get_if<Page>(&what_); }
  [[nodiscard]] const Digest* digest() const { return std::get_if<Digest>(&what_); }

  // Returns the keys of a get or multi-get.
  [[nodiscard]] std::span<const std::string> keys() const {
    return get() != nullptr ? std::span(&get()->key, 1) : std::span(get_many()->keys);
  }

  // Returns whether the caller is still waiting and the deadline has not passed.
  [[nodiscard]] bool IsWanted(MonotonicTime now) const;

  void Answer(absl::StatusOr<ReadAnswer> answer);
  void Answer(absl::StatusOr<std::vector<ReadAnswer>> answer);
  void Answer(absl::StatusOr<PageAnswer> answer);
  void Answer(absl::StatusOr<DigestAnswer> answer);

  // How the worker confirmed it.
  kv::v1::ServedBy served_by = kv::v1::SERVED_BY_LEADER_READ_INDEX;
  // If set, any replica that has applied this index may serve the read. Else it is linearizable.
  std::optional<raft::LogIndex> applied_from{};
  // From the ReadBarrier. The worker takes it, so a read that has met a lock is confirmed again.
  std::optional<ReadPass> pass{};

 private:
  void Finish(absl::Status error) override;
  // Reads change nothing.
  [[nodiscard]] kv::v1::Outcome OutcomeNow() const override { return kv::v1::OUTCOME_NOT_DONE; }

  What what_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REQUEST_H_
