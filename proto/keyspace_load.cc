#include "proto/keyspace_load.h"

#include <cstdint>
#include <map>

namespace quorate {

void AddLoad(const kv::v1::KeyspaceLoad& part, double factor, kv::v1::KeyspaceLoad* sum) {
  const auto add = [factor](const kv::v1::Rates& from, kv::v1::Rates* to) {
    to->set_reads(to->reads() + (from.reads() * factor));
    to->set_writes(to->writes() + (from.writes() * factor));
  };
  add(part.rates(), sum->mutable_rates());
  sum->set_shed(sum->shed() + (part.shed() * factor));
  sum->set_failures(sum->failures() + (part.failures() * factor));
  sum->set_keys_withheld(sum->keys_withheld() || part.keys_withheld());
  for (const auto& [micros, rate] : part.read_latencies()) {
    (*sum->mutable_read_latencies())[micros] += rate * factor;
  }
  for (const auto& [micros, rate] : part.write_latencies()) {
    (*sum->mutable_write_latencies())[micros] += rate * factor;
  }
  for (const auto& [partition, rates] : part.partitions()) {
    add(rates, &(*sum->mutable_partitions())[partition]);
  }
  std::map<uint64_t, kv::v1::KeyLoad*> by_hash;
  for (kv::v1::KeyLoad& key : *sum->mutable_keys()) {
    by_hash[key.hash()] = &key;
  }
  for (const kv::v1::KeyLoad& key : part.keys()) {
    kv::v1::KeyLoad*& merged = by_hash[key.hash()];
    if (merged == nullptr) {
      merged = sum->add_keys();
      *merged = key;
      merged->clear_rates();
    }
    add(key.rates(), merged->mutable_rates());
  }
}

}  // namespace quorate
