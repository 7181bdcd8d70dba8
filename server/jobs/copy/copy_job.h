#ifndef SERVER_JOBS_COPY_COPY_JOB_H_
#define SERVER_JOBS_COPY_COPY_JOB_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "common/byte_rate.h"
#include "server/cluster/membership.h"
#include "server/jobs/copy/source_reader.h"

namespace quorate {

// Takes one keyspace's copy from whatever state it is in to its end
// (docs/internals/repartitioning.md). It keeps nothing that a later meta leader would need: the
// steps are in the cluster state, and the cursors in the target's replicas.
//
// Invariant: it lifts a fence only in a round that it has committed, after which no cutover of an
// earlier round can apply.
//
// KeyspaceCopies owns it while this node leads the meta group. It runs on the control loop.
class CopyJob {
 public:
  // These must outlive it.
  struct Parts {
    const Clock* clock;
    Executor* control;
    const PublishedView* view;
    PartitionClient* partition_client;
    RecordReads* reads;
    const Membership* membership;
    const Liveness* liveness;
    const Pressure* pressure;
  };

  // Starts at once. All jobs share `rate`, which must outlive them.
  CopyJob(const Parts& parts, ByteRate* rate, const kv::v1::Keyspace& keyspace);

  // Returns false if the copy was cancelled or has another target. The job must then be replaced.
  [[nodiscard]] bool Runs(const kv::v1::KeyspaceCopy& copy) const {
    return !scope_.empty() && (copy.cut_over() || copy.target_id() == target_id_);
  }
  // Fills in the times, the bytes that it has loaded, and what it waits for.
  void Describe(kv::v1::Task* task) const;

 private:
  using CopyCommand = internal::v1::CopyCommand;
  using Answers = SourceReader::Answers;

  // This allows for slow nodes. A step fails sooner if its node is silent or its leader steps down.
  static constexpr Duration kCopyStepTimeout = std::chrono::seconds(60);

  // The two keyspaces in one view. `target` is null after a cutover or a cancellation.
  struct Sides {
    SharedView view;
    const kv::v1::Keyspace* source = nullptr;
    const kv::v1::Keyspace* target = nullptr;
  };
  // A raft group, or an owner on `node`.
  struct Member {
    GroupId group;
    NodeId node{};
  };
  struct Stream {
    SourceReader reader;
    internal::v1::CopyCursor loaded{};  // all of its targets have at least this
    bool caught_up = false;
    bool trickles = false;  // its last page was so small that the next skips the rate limit
  };

  Coroutine<> Run();
  // Runs one round or, after the cutover, opens the new partitions.
  Coroutine<> Attempt();
  Coroutine<> CopyAndCutOver();
  Coroutine<> CatchUp();
  Coroutine<> FenceAndLoad(Sides sides);
  // After a failure, delays the next fence.
  void NoteFence(const absl::Status& status);
  Coroutine<> Restart();
  // Fails with STALE_EPOCH once this job's round is over.
  [[nodiscard]] absl::StatusOr<Sides> CurrentKeyspaces() const;
  // Also fails, with CHANGES_GONE, if the copy must begin again.
  [[nodiscard]] absl::StatusOr<Sides> CurrentKeyspacesUnlessGap() const;
  // Returns once this node's view has the step.
  Coroutine<> ProposeAndAwait(internal::v1::ClusterCommand command);
  Coroutine<> ProposeStep(internal::v1::CopyStep::Kind kind);
  // Records the error and pauses, or returns it if it ends the round.
  Coroutine<> AfterFailure(absl::Status error);

  // Sends the step until all members of the source or the target have answered, or an inquiry has
  // found one that is open.
  Coroutine<Answers> SendUntilAnswered(CopyCommand::Kind kind);
  // Sends the step to those that are not in `answers` yet, whether or not some fail.
  Coroutine<> SendToAll(std::vector<Member> members, CopyCommand step, MonotonicTime deadline,
                        Answers* answers);
  Coroutine<> SendToMember(Member member, const CopyCommand* step, MonotonicTime deadline,
                           Answers* answers, absl::Status* error);
  [[nodiscard]] static std::vector<Member> MembersOf(const ClusterView& view,
                                                     const kv::v1::Keyspace& keyspace,
                                                     uint32_t first, uint32_t count);

  void StartStreams(const Sides& sides, const Answers& targets);
  [[nodiscard]] bool AllKeysAreCopied() const;
  // Copies some pages of each partition, or all that are left if `fences` is not null.
  Coroutine<> Pass(Sides sides, const Answers* fences, MonotonicTime deadline);
  Coroutine<> CopyPages(Sides sides, Stream* stream, const Answers* fences, MonotonicTime deadline);
  Coroutine<> CopyPage(Sides sides, Stream* stream, const Answers* fences, MonotonicTime deadline);
  // Gives the records their expiry and version in the target.
  [[nodiscard]] absl::Status Convert(const Sides& sides, const SourceReader& reader,
                                     kv::v1::RecordPage* page, CopyCommand* load) const;
  // Returns the request ids that the targets of one source partition must know.
  [[nodiscard]] internal::v1::CarriedRequests RequestsToCarry(const Sides& sides,
                                                              uint32_t partition,
                                                              const Answers& fences) const;

  const Parts parts_;
  ByteRate* const rate_;
  const uint64_t keyspace_id_;
  const uint64_t target_id_;  // when it was started; may be 0
  uint64_t round_ = 0;
  uint64_t sequence_ = 0;
  uint64_t loaded_bytes_ = 0;    // of pages of keys
  std::vector<Stream> streams_;  // by source partition
  bool has_gap_ = false;
  bool may_be_open_;  // the target may already serve clients, so it must not be replaced
  int failed_fences_ = 0;
  int reductions_ = 0;  // of the deduplication rows that a cutover carries
  int failures_ = 0;    // since the last progress
  MonotonicTime next_fence_{};
  const MonotonicTime began_;
  MonotonicTime progress_at_;
  std::string waits_for_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_COPY_COPY_JOB_H_
