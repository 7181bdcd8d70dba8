// Draws the requests of a run, and their values.
#ifndef TOOLS_KVBENCH_WORKLOAD_H_
#define TOOLS_KVBENCH_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tools/kvbench/options.h"

namespace quorate::kvbench {

enum class RequestKind : uint8_t { kGet, kPut, kConditionalPut, kIncrement, kScan, kTransaction };
inline constexpr size_t kRequestKinds = 6;

struct Request {
  RequestKind kind = RequestKind::kGet;
  size_t key = 0;
  size_t scan_keys = 0;
  bool then_put = false;     // a read-modify-write, which counts as one operation
  size_t other_key = 0;      // transactions and transfers; never `key`
  bool is_transfer = false;  // two gets and a transaction, which count as one operation
  // What a transfer has read so far. Its transaction needs them of `key` and `other_key`.
  std::vector<std::string> versions{};
};

// Returns the request that continues an operation once `get` has read `version`. Only for a
// read-modify-write or a transfer.
[[nodiscard]] Request AfterGet(Request get, std::string version);
// Returns the request with which a transaction or transfer starts again.
[[nodiscard]] Request AfterConflict(Request transaction);

// Draws ranks from 0, with probabilities in proportion to 1 / (rank + 1)^0.99 (Gray et al.,
// "Quickly generating billion-record synthetic databases", SIGMOD 1994).
class Zipfian {
 public:
  explicit Zipfian(size_t count);
  [[nodiscard]] size_t Next(std::mt19937_64& random) const;

 private:
  double count_;
  double zeta_ = 0;
  double eta_ = 0;
};

// The YCSB workloads are those of Cooper et al., "Benchmarking cloud serving systems with YCSB",
// SoCC 2010, and its later workload F. A record is one value.
class Workload {
 public:
  // Returns whether two keys are fit to be those of one transaction.
  using AreApart = std::function<bool(size_t key, size_t other_key)>;

  // If no key is apart from the first of a transaction, any other one is taken.
  explicit Workload(const Options& options, AreApart are_apart = std::not_equal_to<>());

  [[nodiscard]] Request Next();
  // Call this when a request has ended, so that a new key is read only once it exists.
  void Ended(const Request& request) { inserting_.erase(request.key); }

 private:
  [[nodiscard]] size_t PopularKey();
  [[nodiscard]] Request Insert();
  [[nodiscard]] Request Pair(RequestKind kind);

  const OperationKind operation_;
  const size_t keys_;
  const AreApart are_apart_;
  const Zipfian zipfian_;
  std::mt19937_64 random_;
  size_t next_new_key_;
  std::set<size_t> inserting_;
};

// The values of a run's puts.
class ValueSource {
 public:
  explicit ValueSource(const Options& options)
      : bytes_(options.value_bytes), is_random_(options.random_values), random_(options.seed) {}

  // Writes the next value over the previous one.
  void Renew(std::string* value);

 private:
  const size_t bytes_;
  const bool is_random_;
  std::mt19937_64 random_;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_WORKLOAD_H_
