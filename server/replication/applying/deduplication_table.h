#ifndef SERVER_REPLICATION_APPLYING_DEDUPLICATION_TABLE_H_
#define SERVER_REPLICATION_APPLYING_DEDUPLICATION_TABLE_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "internal/v1/command.pb.h"
#include "server/replication/applying/clients_ahead.h"
#include "server/replication/applying/evicted_times.h"

namespace quorate {

// Stores the first answer to each write that has a request id, so that a retry gets the same answer
// and changes nothing. The table is replicated state: only applying the log changes it.
//
// It holds at most `rows_max` ids and `bytes_max` bytes of answers to atomic batches (AnswerBytes),
// but always keeps the newest entry's answers. Each insert also evicts a few entries older than
// `age_max`. Age is group time (ReplicaMeta.age_us), so a wrong wall clock causes no eviction.
// Entries are evicted in log order, each with all its ids.
//
// EvictedTimes records the cluster times of evicted ids. A missing id with such a time may or may
// not have been applied (kExpired). Any other missing id is new (kNew). The times of clients whose
// ids are from the future are kept apart (ClientsAhead).
//
// One ReplicaState owns it and uses it on the apply loop only.
class DeduplicationTable {
 public:
  enum class Verdict { kNew, kRepeat, kExpired };

  struct Bounds {
    size_t rows_max = 0;
    size_t bytes_max = 0;
    std::chrono::microseconds age_max{0};  // zero: no limit
  };

  // One Remember evicts at most this many entries by age. An idle hour can leave thousands.
  static constexpr size_t kEvictionsByAgeMax = 16;

  struct Lookup {
    Verdict verdict = Verdict::kNew;
    internal::v1::AppliedResult first_answer;  // kRepeat only
    uint32_t digest = 0;                       // likewise; see request_digest.h
  };

  DeduplicationTable(const Bounds& bounds, EvictedTimes forgotten);

  // Returns whether the client id has 16 bytes. Any other id is treated as absent.
  [[nodiscard]] static bool IsValid(const kv::v1::RequestId& id);

  // Returns the size that counts towards `bytes_max`: that of steps and Redis replies. Every build
  // must compute the same, so that replicas evict the same rows.
  [[nodiscard]] static size_t AnswerBytes(const internal::v1::AppliedResult& answer);

  // Adds a row read from the store at start-up. Rows must come in log order, each id once.
  void Restore(const internal::v1::RequestRow& row) { Restore(row, row.index()); }
  void Restore(const internal::v1::RequestRow& row, uint64_t record);

  [[nodiscard]] Lookup Find(const kv::v1::RequestId& id) const;
  // Looks up one step of a batch, using `sequence` in place of the id's own.
  [[nodiscard]] Lookup Find(const kv::v1::RequestId& id, uint64_t sequence) const;

  // Adds one entry's answers. Their ids must be valid and new, and the index must grow with each
  // call. `record` identifies the stored record that holds the row, possibly with earlier rows.
  // Returns the records whose rows are now all evicted; delete them in the same batch.
  std::vector<uint64_t> Remember(const internal::v1::RequestRow& row) {
    return Remember(row, row.index());
  }
  std::vector<uint64_t> Remember(const internal::v1::RequestRow& row, uint64_t record);
  // Evicts the entries from before this group time, even the newest. Returns as Remember does.
  std::vector<uint64_t> Trim(uint64_t before_us);
  // These return the group times of the first and the last row, or 0 if the table is empty.
  [[nodiscard]] uint64_t oldest_us() const {
    return rows_.empty() ? 0 : rows_.front().applied_at_age_us;
  }
  [[nodiscard]] uint64_t newest_us() const {
    return rows_.empty() ? 0 : rows_.back().applied_at_age_us;
  }
  // Returns the log index of the oldest row, or 0 if the table is empty.
  [[nodiscard]] uint64_t oldest_index() const { return rows_.empty() ? 0 : rows_.front().index; }

  // Returns the newest rows that fit into `bytes_max`. All other ids count as evicted there.
  [[nodiscard]] internal::v1::CarriedRequests Newest(size_t bytes_max, uint64_t now_us) const;
  // Makes unknown ids of these times count as evicted.
  void Forget(const internal::v1::ForgottenSpan& span) {
    evicted_.Add(span.first_us(), span.last_us());
  }

  // Call it before the first Remember of an entry, with the partition's time.
  void Retire(uint64_t now_us) { ahead_.Retire(now_us, &evicted_); }

  // Call it for a valid id that its leader has marked as from the future. Returns false if too
  // many clients are ahead, so that the id must not be applied.
  [[nodiscard]] bool NoteAhead(const kv::v1::RequestId& id, uint64_t now_us) {
    Retire(now_us);
    return ahead_.Add(id.client_id(), id.cluster_time_us());
  }

  [[nodiscard]] ClientsAhead& ahead() { return ahead_; }
  [[nodiscard]] const EvictedTimes& forgotten() const { return evicted_; }
  // These return the amounts that `rows_max` and `bytes_max` limit.
  [[nodiscard]] size_t size() const { return rows_.size(); }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // Returns an estimate.
  [[nodiscard]] size_t MemoryBytes() const;
  [[nodiscard]] size_t capacity() const { return number_of_.capacity(); }

 private:
  // Identifies a write. The request id's cluster time is not part of the identity.
  struct Key {
    std::array<char, 16> client{};
    uint64_t sequence = 0;

    [[nodiscard]] std::string_view client_id() const { return {client.data(), client.size()}; }
    friend bool operator==(const Key&, const Key&) = default;
    template <class H>
    friend H AbslHashValue(H hash, const Key& key) {
      hash = H::combine_contiguous(std::move(hash), key.client.data(), key.client.size());
      return H::combine(std::move(hash), key.sequence);
    }
  };
  // Takes about 100 bytes, half the size of the proto. A group holds tens of thousands.
  struct Row {
    Key key;
    uint64_t cluster_time_us = 0;
    uint64_t applied_at_age_us = 0;
    uint64_t index = 0;
    uint64_t record = 0;
    std::array<char, 16> version{};  // or a short AppliedResult.response
    uint8_t response_bytes = 0;
    bool has_version : 1 = false;
    bool condition_false : 1 = false;
    bool existed : 1 = false;
    bool has_number : 1 = false;
    bool not_a_number : 1 = false;
    bool number_overflow : 1 = false;
    uint32_t digest = 0;
    int64_t number = 0;
    // The full answer, if the fields above cannot represent it.
    std::unique_ptr<internal::v1::AppliedResult> whole;
  };

  [[nodiscard]] static Key KeyOf(const kv::v1::RequestId& id, uint64_t sequence);
  [[nodiscard]] static internal::v1::AppliedResult AnswerOf(const Row& row);
  void Insert(const internal::v1::RequestRow& row, uint64_t record);
  // `step` is 0 if the row has no steps.
  void InsertOne(const internal::v1::RequestRow& row, uint64_t record, int step,
                 const internal::v1::AppliedResult& answer);
  [[nodiscard]] bool IsOverfull() const {
    return rows_.size() > bounds_.rows_max || bytes_ > bounds_.bytes_max;
  }
  // Returns whether the oldest row exceeds `age_max` at group time `age_us`.
  [[nodiscard]] bool IsTooOld(uint64_t age_us) const;
  void EvictOldest();
  // The store has one row for an entry, so all its ids go together.
  void EvictOldestEntry(std::vector<uint64_t>* emptied);

  Bounds bounds_;
  EvictedTimes evicted_;
  ClientsAhead ahead_;
  // The rows in log order. A row's position is `number - first_number_`.
  std::deque<Row> rows_;
  size_t bytes_ = 0;
  size_t messages_ = 0;  // the `whole` answers and their steps
  uint64_t first_number_ = 0;
  absl::flat_hash_map<Key, uint64_t> number_of_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_DEDUPLICATION_TABLE_H_
