// Unions, intersections and differences of sorted sets. A plain set's members have the score 1.
#include <algorithm>
#include <cmath>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/collections/counts.h"
#include "server/redis/collections/held_memory.h"
#include "server/redis/collections/members.h"
#include "server/redis/collections/sorted_set.h"
#include "server/redis/handlers.h"

namespace quorate::redis {
namespace {

// One run of ZUNION, ZINTER, ZDIFF or one of their other forms.
class SortedSetAlgebra {
 public:
  enum Operation : uint8_t { kUnion, kIntersection, kDifference };
  enum Output : uint8_t { kReply, kStore, kCount };

  static absl::Status Run(const Call& call, Operation operation, Output output);

 private:
  enum Aggregate : uint8_t { kSum, kLeast, kGreatest };
  struct Input {
    double Weigh(std::string_view stored) const {
      return weight * (stored.empty() ? 1 : UnpackScore(stored));
    }

    Collection collection;
    double weight = 1;
  };
  static constexpr size_t kStepsPerMember = 100;
  static constexpr size_t kHeldBytesPerMember = 128;

  SortedSetAlgebra(const Call& call, Operation operation, Output output)
      : call_(call), operation_(operation), output_(output), memory_(call.environment) {}

  absl::Status OpenInputs(Arguments words);
  absl::Status ParseOptions(Arguments words);
  static double ZeroIfNan(double score) { return std::isnan(score) ? 0 : score; }
  double Combine(double total, double score) const;
  // Returns false if the command must stop.
  bool Add(std::string_view key, double score);
  void Unite(Input& input);
  void Subtract(Tree& members);
  void Intersect();
  absl::Status Finish();

  const Call& call_;
  Operation operation_;
  Output output_;
  std::list<Input> inputs_;
  Aggregate aggregate_ = kSum;
  bool with_scores_ = false;
  uint64_t count_max_ = 0;  // 0: no limit
  uint64_t count_ = 0;
  HeldMemory memory_;
  std::map<std::string, double, std::less<>> scores_;  // the result, by MemberKey
};

absl::Status SortedSetAlgebra::Run(const Call& call, Operation operation, Output output) {
  SortedSetAlgebra algebra(call, operation, output);
  std::list<Input>& inputs = algebra.inputs_;
  const Arguments words = call.arguments.subspan(output == kStore ? 2 : 1);
  RETURN_IF_ERROR(algebra.OpenInputs(words));
  RETURN_IF_ERROR(algebra.ParseOptions(words.subspan(1 + inputs.size())));
  if (operation != kDifference) {
    // Redis too begins with the smallest, and the order decides how sums are rounded.
    inputs.sort([](Input& a, Input& b) {
      return a.collection.elements().size() < b.collection.elements().size();
    });
  }
  if (operation == kIntersection) {
    algebra.Intersect();
  } else {
    for (Input& input : inputs) {
      const bool adds = operation == kUnion || &input == &inputs.front();
      adds ? algebra.Unite(input) : algebra.Subtract(input.collection.elements());
    }
  }
  RETURN_IF_ERROR(call.environment.records->status());
  return algebra.Finish();
}

absl::Status SortedSetAlgebra::OpenInputs(Arguments words) {
  ASSIGN_OR_RETURN(const int64_t count, ParseInteger(words[0]));
  if (count < 1) {
    return CommandError(fmt::format("ERR at least 1 input key is needed for '{}' command",
                                    LowerCase(call_.arguments[0])));
  }
  if (count >= std::ssize(words)) {
    return SyntaxError();
  }
  for (const std::string_view name : words.subspan(1, static_cast<size_t>(count))) {
    const UserKey key(call_.environment, call_.database, name);
    const char type = key.FindOfType(kSetType, Lookup::kPeek).ok() ? kSetType : kSortedSetType;
    ASSIGN_OR_RETURN(Collection collection, Collection::Open(key, type, Lookup::kRead));
    inputs_.push_back({std::move(collection)});
  }
  return absl::OkStatus();
}

absl::Status SortedSetAlgebra::ParseOptions(Arguments words) {
  const bool combines = operation_ != kDifference && output_ != kCount;
  for (size_t i = 0; i < words.size(); ++i) {
    const size_t left = words.size() - i - 1;
    if (IsKeyword(words[i], "weights") && combines && left >= inputs_.size()) {
      for (Input& input : inputs_) {
        ASSIGN_OR_RETURN(input.weight, ParseScore(words[++i], "ERR weight value is not a float"));
      }
    } else if (IsKeyword(words[i], "aggregate") && combines && left > 0) {
      const std::string_view name = words[++i];
      aggregate_ = IsKeyword(name, "min") ? kLeast : IsKeyword(name, "max") ? kGreatest : kSum;
      if (aggregate_ == kSum && !IsKeyword(name, "sum")) {
        return SyntaxError();
      }
    } else if (IsKeyword(words[i], "withscores") && output_ == kReply) {
      with_scores_ = true;
    } else if (IsKeyword(words[i], "limit") && output_ == kCount && left > 0) {
      ASSIGN_OR_RETURN(count_max_, ParseCount(words[++i], 0, "ERR LIMIT can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return absl::OkStatus();
}

// `score` may be NaN, which min and max ignore as their second argument.
double SortedSetAlgebra::Combine(double total, double score) const {
  return aggregate_ == kSum     ? ZeroIfNan(total + score)
         : aggregate_ == kLeast ? std::min(total, score)
                                : std::max(total, score);
}

bool SortedSetAlgebra::Add(std::string_view key, double score) {
  if (const auto [entry, is_new] = scores_.try_emplace(std::string(key), score); is_new) {
    memory_.Hold(kHeldBytesPerMember + key.size());
  } else {
    entry->second = Combine(entry->second, score);
  }
  return SpendSteps(call_.environment, kStepsPerMember);
}

void SortedSetAlgebra::Unite(Input& input) {
  input.collection.elements().Visit({}, [&](std::string_view key, std::string_view stored) {
    return Add(key, ZeroIfNan(input.Weigh(stored)));
  });
}

void SortedSetAlgebra::Subtract(Tree& members) {
  if (scores_.size() < members.size()) {
    std::erase_if(scores_, [&](const auto& each) { return members.Find(each.first).has_value(); });
    return;
  }
  members.Visit({}, [&](std::string_view key, std::string_view) {
    scores_.erase(std::string(key));
    return SpendSteps(call_.environment, kStepsPerMember);
  });
}

void SortedSetAlgebra::Intersect() {
  Input& smallest = inputs_.front();
  smallest.collection.elements().Visit({}, [&](std::string_view key, std::string_view stored) {
    double score = ZeroIfNan(smallest.Weigh(stored));
    for (auto other = ++inputs_.begin(); other != inputs_.end(); ++other) {
      const auto found = other->collection.elements().Find(key);
      if (!found) {
        return true;
      }
      score = Combine(score, other->Weigh(*found));
    }
    return output_ == kCount ? ++count_ != count_max_ : Add(key, score);
  });
}

absl::Status SortedSetAlgebra::Finish() {
  if (output_ == kCount) {
    call_.reply.Integer(static_cast<int64_t>(count_));
    return absl::OkStatus();
  }
  if (output_ == kStore) {
    SortedSet target(UserKey(call_, 1));
    for (auto at = scores_.begin(); at != scores_.end(); at = scores_.erase(at)) {
      target.Put(MemberOf(at->first), at->second);
      memory_.Release(kHeldBytesPerMember + at->first.size());
    }
    return target.SaveAndReplySize(call_.reply);
  }
  std::vector<std::pair<double, std::string_view>> sorted;
  sorted.reserve(scores_.size());
  for (const auto& [key, score] : scores_) {
    sorted.emplace_back(score, MemberOf(key));
  }
  std::ranges::sort(sorted);
  const ScoredReply reply(call_, ScoredReply::ShapeFor(call_, with_scores_), sorted.size());
  for (const auto& [score, member] : sorted) {
    reply(member, score);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> SortedSetAlgebraCommands() {
  using enum SortedSetAlgebra::Operation;
  using enum SortedSetAlgebra::Output;
  constexpr auto kRun = SortedSetAlgebra::Run;
  constexpr CommandSpec::Keys kInputs{.count_at = 1};
  constexpr CommandSpec::Keys kTargetAndInputs{1, 1, 1, 2};
  return {
      {"zdiff", -3, Replying<kRun, kDifference, kReply>, kReads, kInputs},
      {"zdiffstore", -4, Replying<kRun, kDifference, kStore>, kStores, kTargetAndInputs},
      {"zinter", -3, Replying<kRun, kIntersection, kReply>, kReads, kInputs},
      {"zintercard", -3, Replying<kRun, kIntersection, kCount>, kReads, kInputs},
      {"zinterstore", -4, Replying<kRun, kIntersection, kStore>, kStores, kTargetAndInputs},
      {"zunion", -3, Replying<kRun, kUnion, kReply>, kReads, kInputs},
      {"zunionstore", -4, Replying<kRun, kUnion, kStore>, kStores, kTargetAndInputs},
  };
}

}  // namespace quorate::redis
