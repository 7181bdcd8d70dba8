// Draws the requests of a run, and their values.
#ifndef TOOLS_KVBENCH_WORKLOAD_H_
#define TOOLS_KVBENCH_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <random>
#include <set>
#include <string>

#include "tools/kvbench/options.h"

namespace quorate::kvbench {

enum class RequestKind : uint8_t { kGet, kPut, kConditionalPut, kIncrement, kScan };
inline constexpr size_t kRequestKinds = 5;

struct Request {
  RequestKind kind = RequestKind::kGet;
  size_t key = 0;
  size_t scan_keys = 0;
  bool then_put = false;  // a read-modify-write, which counts as one operation
};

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
  explicit Workload(const Options& options);

  [[nodiscard]] Request Next();
  // Call this when a request has ended, so that a new key is read only once it exists.
  void Ended(const Request& request) { inserting_.erase(request.key); }

 private:
  [[nodiscard]] size_t PopularKey();
  [[nodiscard]] Request Insert();

  const OperationKind operation_;
  const size_t keys_;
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
