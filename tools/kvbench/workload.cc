#include "tools/kvbench/workload.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace quorate::kvbench {
namespace {

constexpr double kTheta = 0.99;
constexpr size_t kScanKeysMax = 100;
// A prime above any number of keys, so multiplying by it permutes them.
constexpr uint64_t kScatter = 2'654'435'761;

double WeightOf(double rank) { return std::pow(rank + 1, -kTheta); }

}  // namespace

Request AfterGet(Request get, std::string version) {
  if (get.then_put) {
    return {.kind = RequestKind::kPut, .key = get.key};
  }
  get.versions.push_back(std::move(version));
  std::swap(get.key, get.other_key);
  get.kind = get.versions.size() < 2 ? RequestKind::kGet : RequestKind::kTransaction;
  return get;
}

Request AfterConflict(Request transaction) {
  transaction.kind = transaction.is_transfer ? RequestKind::kGet : RequestKind::kTransaction;
  transaction.versions.clear();
  return transaction;
}

Zipfian::Zipfian(size_t count) : count_(static_cast<double>(count)) {
  for (size_t rank = 0; rank < count; ++rank) {
    zeta_ += WeightOf(static_cast<double>(rank));
  }
  if (count > 2) {
    eta_ = (1 - std::pow(2 / count_, 1 - kTheta)) / (1 - (1 + WeightOf(1)) / zeta_);
  }
}

size_t Zipfian::Next(std::mt19937_64& random) const {
  const double share = std::uniform_real_distribution<double>()(random);
  if (share * zeta_ < 1 + WeightOf(1)) {
    return share * zeta_ < 1 ? 0 : 1;
  }
  const double rank = count_ * std::pow(eta_ * share - eta_ + 1, 1 / (1 - kTheta));
  return static_cast<size_t>(std::min(rank, count_ - 1));
}

Workload::Workload(const Options& options, AreApart are_apart)
    : operation_(options.operation),
      keys_(options.keys),
      are_apart_(std::move(are_apart)),
      zipfian_(operation_ >= OperationKind::kYcsbA ? keys_ : 1),
      random_(options.seed),
      next_new_key_(keys_) {}

size_t Workload::PopularKey() { return zipfian_.Next(random_) * kScatter % keys_; }

Request Workload::Insert() {
  inserting_.insert(next_new_key_);
  return {.kind = RequestKind::kPut, .key = next_new_key_++};
}

Request Workload::Pair(RequestKind kind) {
  const size_t key = random_() % keys_;
  size_t other_key = (key + 1 + random_() % (keys_ - 1)) % keys_;
  for (size_t tried = 0; tried < keys_ && !are_apart_(key, other_key); ++tried) {
    other_key = (other_key + 1) % keys_;
  }
  return {
      .kind = kind, .key = key, .other_key = other_key, .is_transfer = kind == RequestKind::kGet};
}

Request Workload::Next() {
  const auto percent = [this](uint64_t share) { return random_() % 100 < share; };
  const auto uniform = [this](RequestKind kind) { return Request{kind, random_() % keys_}; };
  switch (operation_) {
    case OperationKind::kGet:
      return uniform(RequestKind::kGet);
    case OperationKind::kPut:
      return uniform(RequestKind::kPut);
    case OperationKind::kConditionalPut:
      return uniform(RequestKind::kConditionalPut);
    case OperationKind::kIncrement:
      return uniform(RequestKind::kIncrement);
    case OperationKind::kTransaction:
      return Pair(RequestKind::kTransaction);
    case OperationKind::kTransfer:
      return Pair(RequestKind::kGet);
    case OperationKind::kYcsbA:
      return {.kind = percent(50) ? RequestKind::kPut : RequestKind::kGet, .key = PopularKey()};
    case OperationKind::kYcsbB:
      return {.kind = percent(5) ? RequestKind::kPut : RequestKind::kGet, .key = PopularKey()};
    case OperationKind::kYcsbC:
      return {.key = PopularKey()};
    case OperationKind::kYcsbD: {
      const size_t newest = (inserting_.empty() ? next_new_key_ : *inserting_.begin()) - 1;
      return percent(5) ? Insert() : Request{.key = newest - zipfian_.Next(random_)};
    }
    case OperationKind::kYcsbE:
      return percent(5) ? Insert()
                        : Request{.kind = RequestKind::kScan,
                                  .key = PopularKey(),
                                  .scan_keys = 1 + random_() % kScanKeysMax};
    case OperationKind::kYcsbF:
      return {.key = PopularKey(), .then_put = percent(50)};
  }
  return {};
}

void ValueSource::Renew(std::string* value) {
  value->resize(bytes_, 'v');
  uint64_t digits = 0;
  for (size_t i = 0; is_random_ && i < bytes_; ++i) {
    digits = i % 16 == 0 ? random_() : digits >> 4;
    (*value)[i] = "0123456789abcdef"[digits & 15];
  }
}

}  // namespace quorate::kvbench
