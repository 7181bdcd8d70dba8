#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/sibling_set.h"

#include <algorithm>

#include "proto/condition.h"

namespace quorate {
namespace {

// `write` is a Command or a BatchStep.
template <class Write>
void AddKeyOfWrite(const Write& write, bool with_plain_puts, CommandKeys* keys) {
  if (write.has_put() && (with_plain_puts || IsConditionSet(write.put().condition()))) {
    keys->push_back(write.put().key());
  } else if (write.has_delete_()) {
    keys->push_back(write.delete_().key());
  } else if (write.has_increment()) {
    keys->push_back(write.increment().key());
  } else if (write.has_touch()) {
    keys->push_back(write.touch().key());
  }
}

}  // namespace

std::string_view KeyOfStep(const internal::v1::BatchStep& step) {
  if (!WritesKey(step)) {
    return step.has_get() ? step.get() : step.check().key();
  }
  CommandKeys keys;
  AddKeyOfWrite(step, /*with_plain_puts=*/true, &keys);
  return keys.empty() ? std::string_view() : keys.front();
}

CommandKeys KeysReadBy(const internal::v1::Command& command, bool with_plain_puts) {
  CommandKeys keys;
  AddKeyOfWrite(command, with_plain_puts, &keys);
  for (const internal::v1::BatchStep& step : command.batch().steps()) {
    AddKeyOfWrite(step, with_plain_puts, &keys);
    if (!WritesKey(step)) {
      keys.push_back(KeyOfStep(step));
    }
  }
  if (command.has_merge() || command.has_sibling_write()) {
    keys.push_back(command.has_merge() ? command.merge().key() : command.sibling_write().key());
  }
  for (const internal::v1::MergeCommand& merge : command.merges().merges()) {
    keys.push_back(merge.key());
  }
  for (const internal::v1::ForgetCommand::Record& record : command.forget().records()) {
    keys.push_back(record.key());
  }
  return keys;
}

CommandKeys KeysReadInCacheBy(const internal::v1::Command& command) {
  CommandKeys keys = KeysReadBy(command, /*with_plain_puts=*/true);
  const auto add = [&keys](const auto& records) {
    for (const auto& record : records) {
      keys.push_back(record.key());
    }
  };
  add(command.load().records());
  add(command.copy().records());
  add(command.effects().records());
  add(command.evict().victims());
  return keys;
}

bool StoresValue(const internal::v1::Command& command) {
  const auto merges_value = [](const internal::v1::MergeCommand& merge) {
    constexpr size_t kSiblingTombstoneBytesMax = 1024;
    if (!merge.siblings() || merge.value().size() > kSiblingTombstoneBytesMax) {
      return !merge.deleted();
    }
    const auto set = SiblingSet::FromRecord(merge.value());
    return !set.ok() || !set->values().empty();
  };
  const auto puts = [](const auto& step) { return step.has_put() || step.has_increment(); };
  return puts(command) || std::ranges::any_of(command.batch().steps(), puts) ||
         (command.has_merge() && merges_value(command.merge())) ||
         std::ranges::any_of(command.merges().merges(), merges_value) ||
         (command.has_sibling_write() && !command.sibling_write().deleted()) ||
         (command.has_effects() && !command.effects().adds_no_data()) ||
         !command.load().records().empty() || !command.copy().records().empty();
}

}  // namespace quorate
