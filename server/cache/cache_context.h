#ifndef SERVER_CACHE_CACHE_CONTEXT_H_
#define SERVER_CACHE_CACHE_CONTEXT_H_

#include "server/runtime/runtime.h"

namespace quorate {

class DataStore;
class RedisEvictor;
class ReplicaHost;

// What the CachePartitions of a node share. It is constant once the first of them exists.
struct CacheContext {
  const Clock* clock = nullptr;
  Executor* control = nullptr;
  const DataStore* data = nullptr;
  ReplicaHost* host = nullptr;
  RedisEvictor* redis = nullptr;
  // These have the label "keyspace".
  MetricFamily<Counter>& hits;
  MetricFamily<Counter>& misses;
  MetricFamily<Counter>& evictions;
  MetricFamily<Counter>& waits;
  MetricFamily<Histogram>& idle_times;
};

}  // namespace quorate

#endif  // SERVER_CACHE_CACHE_CONTEXT_H_
