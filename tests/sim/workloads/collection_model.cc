#include "tests/sim/workloads/collection_model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "tests/sim/checkers/redis_request.h"

namespace quorate::sim {
namespace {

constexpr std::array kCollectionKeys = {"l0", "l1", "h0", "h1", "s0", "s1", "z0", "z1", "x0", "x1"};
constexpr uint64_t kDistinctMembers = 64;

std::string DrawCollectionKey(Random& random) {
  return kCollectionKeys[UniformBelow(random, kCollectionKeys.size())];
}

// About six fill a page, and one is larger than a page.
std::string DrawMember(Random& random) {
  const uint64_t number = UniformBelow(random, kDistinctMembers);
  return fmt::format("m{}{}", number, std::string(number == 0 ? 1100 : 4 * number, '.'));
}

std::string IntegerReply(size_t number) { return fmt::format(":{}", number); }

std::string ArrayReply(const std::deque<std::string>& items) {
  return fmt::format("*{}{}{}", items.size(), items.empty() ? "" : "|", fmt::join(items, "|"));
}

}  // namespace

CollectionModel::Steps CollectionModel::Write(uint64_t seed) {
  SeededRandom random(seed);
  const std::string key = DrawCollectionKey(random);
  Steps steps;
  for (uint64_t left = 1 + UniformBelow(random, 2); left > 0; --left) {
    if (Chance(random, 0.15)) {
      Replace(key, random, &steps);
    } else if (Chance(random, 0.3)) {
      steps.push_back(Remove(key, random));
    } else {
      Add(key, random, &steps);
    }
  }
  return steps;
}

void CollectionModel::Add(const std::string& key, Random& random, Steps* steps) {
  Value& value = values_[key];
  for (uint64_t left = 1 + UniformBelow(random, 10); left > 0; --left) {
    const std::string member = DrawMember(random);
    const uint64_t number = UniformBelow(random, 100);
    if (key[0] == 'l') {
      const bool is_first = number % 2 == 0;
      value.items.insert(is_first ? value.items.begin() : value.items.end(), member);
      steps->push_back({fmt::format("{} {} {}", is_first ? "LPUSH" : "RPUSH", key, member),
                        IntegerReply(value.size())});
    } else if (key[0] == 'x') {
      const std::string id = fmt::format("1-{}", value.entries_added++);
      value.items.push_back(fmt::format("*2|{}|*2|f|{}", id, member));
      steps->push_back({fmt::format("XADD {} 1-* f {}", key, member), id});
    } else if (key[0] == 's') {
      steps->push_back({fmt::format("SADD {} {}", key, member),
                        IntegerReply(value.members.try_emplace(member).second ? 1 : 0)});
    } else if (key[0] == 'h') {
      steps->push_back({fmt::format("HINCRBY {} {} {}", key, member, number),
                        IntegerReply(value.members[member] += number)});
    } else {
      steps->push_back({fmt::format("ZINCRBY {} {} {}", key, number, member),
                        std::to_string(value.members[member] += number)});
    }
  }
}

CollectionModel::Step CollectionModel::Remove(const std::string& key, Random& random) {
  Value& value = values_[key];
  const size_t before = value.size();
  const uint64_t count = 1 + UniformBelow(random, 24);
  std::string command;
  if (key[0] == 'l' && count < 16) {
    std::deque<std::string> popped;
    for (; popped.size() < count && !value.items.empty(); value.items.pop_front()) {
      popped.push_back(value.items.front());
    }
    return {fmt::format("LPOP {} {}", key, count), before == 0 ? "*-1" : ArrayReply(popped)};
  }
  if (key[0] == 'l') {
    const std::string member = DrawMember(random);
    command = fmt::format("LREM {} 0 {}", key, member);
    std::erase(value.items, member);
  } else if (key[0] == 'x') {
    command = fmt::format("XTRIM {} MAXLEN {}", key, count - 1);
    while (value.size() >= count) {
      value.items.pop_front();
    }
  } else {
    command = (key[0] == 'h' ? "HDEL " : key[0] == 's' ? "SREM " : "ZREM ") + key;
    for (uint64_t i = 0; i < count; ++i) {
      const std::string member = DrawMember(random);
      command += " " + member;
      value.members.erase(member);
    }
  }
  return {command, IntegerReply(before - value.size())};
}

void CollectionModel::Replace(const std::string& key, Random& random, Steps* steps) {
  Value& value = values_[key];
  const std::string other = {key[0], key[1] == '0' ? '1' : '0'};
  const std::string existed = IntegerReply(value.Exists() ? 1 : 0);
  const uint64_t choice = UniformBelow(random, 8);
  if (choice < 2) {
    steps->push_back({fmt::format("COPY {} {} REPLACE", key, other), existed});
    if (value.Exists()) {
      values_[other] = value;
    }
  } else if (choice < 4) {
    steps->push_back(Rename(key, other));
  } else if (choice == 4) {
    steps->push_back({"DEL " + key, existed});
    value = {};
  } else if (choice == 5) {
    steps->insert(steps->end(), {Rename(key, "text"), {"SET text over", "+OK"}});
  } else {
    steps->push_back(choice == 6 ? Rename(key, "brief")
                                 : Step{fmt::format("COPY {} brief REPLACE", key), existed});
    steps->push_back({fmt::format("PEXPIRE brief {}", 1 << UniformBelow(random, 12)), ""});
  }
}

CollectionModel::Step CollectionModel::Rename(const std::string& key, const std::string& target) {
  const bool exists = values_[key].Exists();
  if (exists) {
    values_[target] = std::exchange(values_[key], {});
  }
  return {fmt::format("RENAME {} {}", key, target), exists ? "+OK" : "-ERR no such key"};
}

CollectionModel::Steps CollectionModel::Read(uint64_t seed) {
  SeededRandom random(seed);
  return {ReadWhole(DrawCollectionKey(random))};
}

CollectionModel::Steps CollectionModel::ReadAll() {
  Steps steps;
  for (const char* const key : kCollectionKeys) {
    steps.push_back(ReadWhole(key));
  }
  return steps;
}

CollectionModel::Step CollectionModel::ReadWhole(const std::string& key) {
  const Value& value = values_[key];
  std::set<std::pair<uint64_t, std::string>> by_score;
  for (const auto& [member, number] : value.members) {
    by_score.emplace(number, member);
  }
  std::deque<std::string> items = value.items;
  for (const auto& [number, member] : by_score) {
    items.push_back(member);
    if (key[0] != 's') {
      items.push_back(std::to_string(number));
    }
  }
  static const std::map<char, std::string> commands = {{'l', "LRANGE {} 0 -1"},
                                                       {'h', "HGETALL {}"},
                                                       {'s', "SMEMBERS {}"},
                                                       {'z', "ZRANGE {} 0 -1 WITHSCORES"},
                                                       {'x', "XRANGE {} - +"}};
  return {.command = fmt::format(fmt::runtime(commands.at(key[0])), key),
          .reply = ArrayReply(items),
          .is_ordered = key[0] != 'h' && key[0] != 's'};
}

std::string CollectionModel::Compare(const Steps& steps, std::span<const std::string> lines) {
  for (const Step& step : steps) {
    const std::vector<std::string> wanted = SplitText(step.reply, "|");
    const auto got = lines.first(std::min(wanted.size(), lines.size()));
    lines = lines.subspan(got.size());
    const bool matches = step.reply.empty() ? !got.empty() && got[0].starts_with(':')
                         : step.is_ordered  ? std::ranges::equal(got, wanted)
                                            : std::ranges::is_permutation(got, wanted);
    if (!matches) {
      std::string text =
          fmt::format("{} answered {}, not {}", step.command, fmt::join(got, "|"), step.reply);
      std::erase(text, '.');
      return text;
    }
  }
  return "";
}

}  // namespace quorate::sim
