// A node's counters, gauges and histograms, exported in Prometheus' text format.
//
// Names end in their unit (`_seconds`, `_bytes`), and counters in `_total`. Label values come from
// small known sets. Each family still limits its cardinality and counts the excess under the label
// value "other", so requests cannot grow the node's memory by inventing names.
#ifndef SERVER_RUNTIME_METRICS_H_
#define SERVER_RUNTIME_METRICS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/mutex.h"

namespace quorate {

// A count that only grows. Thread-safe; an update is one relaxed atomic operation.
class Counter {
 public:
  void Add(uint64_t n = 1) { value_.fetch_add(n, std::memory_order_relaxed); }
  [[nodiscard]] uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

// A value that can rise and fall. Thread-safe, and as cheap as a Counter.
class Gauge {
 public:
  void Set(int64_t value) { value_.store(value, std::memory_order_relaxed); }
  void Add(int64_t n) { value_.fetch_add(n, std::memory_order_relaxed); }
  [[nodiscard]] int64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> value_{0};
};

// The ascending upper bounds of a histogram's buckets, in the recorded unit. `divisor` converts to
// the exported unit (1e6 for microseconds to seconds). A scale is never destroyed.
struct HistogramScale {
  std::vector<uint64_t> bounds;
  double divisor = 1;
};
// 50 µs to 10 s in steps of 2 to 2.5; recorded in microseconds, exported in seconds.
const HistogramScale& LatencyScale();
// 1 to 4096 by powers of two.
const HistogramScale& CountScale();
// 64 B to 16 MiB by powers of four.
const HistogramScale& BytesScale();

// A distribution. Thread-safe; Record costs two relaxed atomic operations and a short search.
class Histogram {
 public:
  explicit Histogram(const HistogramScale& scale);

  void Record(uint64_t value);
  [[nodiscard]] const HistogramScale& scale() const { return *scale_; }
  // Element i counts the values in (bounds[i-1], bounds[i]]; the last counts all larger ones.
  [[nodiscard]] std::vector<uint64_t> buckets() const;
  [[nodiscard]] uint64_t sum() const { return sum_.load(std::memory_order_relaxed); }

 private:
  const HistogramScale* const scale_;
  std::vector<std::atomic<uint64_t>> buckets_;
  std::atomic<uint64_t> sum_{0};
};

struct MetricName {
  std::string name;  // "quorate_requests_total"
  std::string help;  // one sentence
  std::vector<std::string> labels = {};
};

// All metrics of one name, with one child per combination of label values. Owned by the registry.
// With() takes a lock, so keep the reference, which is valid as long as the registry.
template <class Metric>
class MetricFamily {
 public:
  // The maximum number of children, not counting "other".
  static constexpr size_t kChildrenMax = 512;

  // Takes one value per label.
  Metric& With(const std::vector<std::string>& values);

 private:
  friend class MetricsRegistry;
  MetricFamily(MetricName name, std::function<std::unique_ptr<Metric>()> make)
      : name_(std::move(name)), make_(std::move(make)) {}
  void AppendTo(std::string* text) const;
  [[nodiscard]] double Sum() const
    requires requires(const Metric& metric) { metric.value(); };

  const MetricName name_;
  const std::function<std::unique_ptr<Metric>()> make_;
  mutable Mutex mutex_;
  std::map<std::vector<std::string>, std::unique_ptr<Metric>> children_ ABSL_GUARDED_BY(mutex_);
};

// One value that a collector reports.
struct Sample {
  std::vector<std::string> label_values;
  double value = 0;
};

// All metrics of one node. Owned by its Runtime. Thread-safe.
class MetricsRegistry {
 public:
  MetricsRegistry() = default;
  MetricsRegistry(const MetricsRegistry&) = delete;
  MetricsRegistry& operator=(const MetricsRegistry&) = delete;

  // The family of this name, made at the first call; later calls must name the same labels.
  MetricFamily<Counter>& CounterFamily(MetricName name);
  MetricFamily<Gauge>& GaugeFamily(MetricName name);
  MetricFamily<Histogram>& HistogramFamily(MetricName name, const HistogramScale& scale);
  // The only child of a family without labels.
  Counter& GetCounter(MetricName name) { return CounterFamily(std::move(name)).With({}); }
  Gauge& GetGauge(MetricName name) { return GaugeFamily(std::move(name)).With({}); }
  Histogram& GetHistogram(MetricName name, const HistogramScale& scale) {
    return HistogramFamily(std::move(name), scale).With({});
  }

  // Registers a metric that is computed on demand: each Expose calls `collect` synchronously.
  // `kind` is "gauge" or "counter". Once the returned handle is destroyed, `collect` is not running
  // and never runs again.
  [[nodiscard]] std::shared_ptr<void> AddCollector(MetricName name, std::string kind,
                                                   std::function<std::vector<Sample>()> collect);

  // The sum over all children, or samples, of one counter or gauge; 0: there is none of that name.
  [[nodiscard]] double Sum(const std::string& name) const;

  // Returns all metrics in Prometheus' text format 0.0.4, sorted by name.
  [[nodiscard]] std::string Expose() const;

 private:
  struct Collector;
  template <class Metric>
  using Families = std::map<std::string, std::unique_ptr<MetricFamily<Metric>>>;

  template <class Metric, class Make>
  static MetricFamily<Metric>& FindOrMake(MetricName name, Make make, Families<Metric>* families);

  // Collectors are kept by shared_ptr, so that Expose runs them without the registry's lock.
  mutable Mutex mutex_;
  Families<Counter> counters_ ABSL_GUARDED_BY(mutex_);
  Families<Gauge> gauges_ ABSL_GUARDED_BY(mutex_);
  Families<Histogram> histograms_ ABSL_GUARDED_BY(mutex_);
  std::list<std::weak_ptr<Collector>> collectors_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_METRICS_H_
