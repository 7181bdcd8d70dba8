#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <sstream>
#include <vector>

#include "tests/integration/history_user.h"

namespace quorate {
namespace {

using client::BatchOperations;
using client::BatchResult;
using client::Condition;
using sim::HistoryOp;
using sim::HistoryStep;
using std::chrono::nanoseconds;

constexpr size_t kListsOfOneKey = 3;
constexpr int kUpdatesAtOnce = 100;

// A list is stored as the text of its elements with blanks between them.
std::vector<std::string> Elements(const std::string& text) {
  std::istringstream in(text);
  std::vector<std::string> elements;
  for (std::string each; in >> each;) {
    elements.push_back(each);
  }
  return elements;
}

class AppendUser : public HistoryUser {
 public:
  using HistoryUser::HistoryUser;

  void ReadAll() override {
    ReadEach([this](const std::string& hot) {
      const std::optional<Seen> seen = Read(Lists(hot), PatienceLeft());
      for (const auto& [list, known] : seen&& is_spread() ? *seen : Seen()) {
        const auto until = std::chrono::steady_clock::now() + PatienceLeft();
        while (watched_[list] != known.text && std::chrono::steady_clock::now() < until &&
               Hear(until - std::chrono::steady_clock::now())) {
        }
        if (watched_[list] != known.text) {
          record_->AddViolation(fmt::format("the watch did not end with {} as it is", list));
        }
      }
      return seen.has_value();
    });
  }

 private:
  // Key → what was there, and its version.
  struct Known {
    std::string text;
    std::optional<client::Version> version;
  };
  using Seen = std::map<std::string, Known>;

  // The lists that go with a hot key. Unless they are spread, all are in one partition.
  [[nodiscard]] std::vector<std::string> Lists(const std::string& hot) const {
    std::vector<std::string> lists;
    const std::string number = hot.substr(hot.find('k'));
    for (size_t i = 0; i < kListsOfOneKey; ++i) {
      lists.push_back(is_spread() ? fmt::format("{}/{}", number, i)
                                  : fmt::format("{{{}}}{}", number, i));
    }
    return lists;
  }

  void Next(nanoseconds timeout) override {
    std::vector<std::string> lists = Lists(record_->PickKey(random_));
    lists.erase(lists.begin() + static_cast<std::ptrdiff_t>(UniformBelow(random_, lists.size())));
    if (is_spread() && UniformBelow(random_, 100) < 30) {
      // Once one read has shown a transaction, the next must show it too, in any partition.
      for (const std::string& list : lists) {
        UniformBelow(random_, 3) == 0 ? Scan(list, timeout) : Get(list, timeout);
      }
      for (int updates = 0; updates < kUpdatesAtOnce && Hear(nanoseconds(0)); ++updates) {
      }
      return;
    }
    const std::optional<Seen> seen = Read(lists, timeout);
    if (seen && UniformBelow(random_, 100) < 60) {
      Append(*seen, timeout);
    }
  }

  // A single get, recorded as a transaction of one step.
  void Get(const std::string& list, nanoseconds timeout) {
    HistoryStep step = HistoryStep::ReadList(list);
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = {step}});
    const client::GetResult got = keyspace().Get(list, {.timeout = timeout});
    const client::Result result = got.absent() ? client::Result() : client::Result(got);
    step.list = Elements(got.value);
    record_->Place(operation, got.receipt);
    record_->EndSteps(operation, result, {step});
    record_->CountEnd("get", result);
  }

  // The same by a scan of its partition.
  void Scan(const std::string& list, nanoseconds timeout) {
    HistoryStep step = HistoryStep::ReadList(list);
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = {step}});
    const client::ScanPage page =
        keyspace().Scan({.prefix = list, .routing_key = list}, {.timeout = timeout});
    step.list = Elements(page.entries.empty() ? "" : page.entries.front().value);
    record_->Place(operation, page.receipt);
    record_->EndSteps(operation, page, {step});
    record_->CountEnd("scan", page);
  }

  // Takes one update of a watch of all lists, which may only grow. Returns whether one came.
  bool Hear(nanoseconds timeout) {
    if (!watch_) {
      watch_ = keyspace().Watch({.prefix = "k"});
    }
    const std::optional<client::WatchUpdate> update = watch_->NextFor(timeout);
    if (!update || !update->ok()) {
      return false;
    }
    for (const client::WatchEvent& event : update->events) {
      std::string& text = watched_[event.key];
      if (!text.empty() && !(event.value + " ").starts_with(text + " ")) {
        record_->AddViolation(
            fmt::format("the watch showed {} as [{}] and then [{}]", event.key, text, event.value));
      }
      text = event.value;
      record_->Count("watched");
    }
    return true;
  }

  // All at one moment; nothing when it was not served.
  std::optional<Seen> Read(const std::vector<std::string>& lists, nanoseconds timeout) {
    BatchOperations gets;
    std::vector<HistoryStep> steps;
    for (const std::string& list : lists) {
      gets.Get(list);
      steps.push_back(HistoryStep::ReadList(list));
    }
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = steps});
    const BatchResult result = Atomically(gets, {.timeout = timeout});
    const std::optional<Seen> seen = Look(result, &steps);
    record_->Place(operation, result.operations.front().receipt);
    record_->EndSteps(operation, result, steps);
    if (seen) {
      record_->Count("read");
    } else {
      record_->CountRefusal(result);
    }
    return seen;
  }

  // What the batch's gets, one for each read of `steps`, answered; they stand at its beginning.
  static std::optional<Seen> Look(const BatchResult& result, std::vector<HistoryStep>* steps) {
    if (!result.ok()) {
      return std::nullopt;
    }
    Seen seen;
    for (size_t i = 0; i < steps->size(); ++i) {
      HistoryStep& step = (*steps)[i];
      if (step.kind != HistoryStep::Kind::kReadList) {
        continue;
      }
      const client::BatchOperationResult& got = result.operations[i];
      step.list = Elements(got.value);
      seen[step.key] = {got.value, got.ok() ? std::optional(got.version) : std::nullopt};
    }
    return seen;
  }

  // One or two elements to one or all of the lists, if they are still as they were seen. What is
  // read with them is the state before.
  void Append(const Seen& seen, nanoseconds timeout) {
    BatchOperations batch;
    std::vector<HistoryStep> steps;
    for (const auto& [list, known] : seen) {
      batch.Get(list);
      steps.push_back(HistoryStep::ReadList(list));
    }
    const bool to_all = UniformBelow(random_, 2) == 0;
    for (const auto& [list, known] : seen) {
      std::string text = known.text;
      for (uint64_t left = 1 + UniformBelow(random_, 2); left > 0; --left) {
        const std::string element = std::to_string(record_->NewNumber());
        steps.push_back(HistoryStep::Append(list, element));
        text += (text.empty() ? "" : " ") + element;
      }
      batch.Put(list, text,
                known.version ? Condition::IfVersion(*known.version) : Condition::IfAbsent());
      if (!to_all) {
        break;
      }
    }
    if (is_spread()) {  // a key that expires, at times while it is locked
      batch.Add({.kind = client::BatchOperation::Kind::kIncrement,
                 .key = fmt::format("expiring/{}", UniformBelow(random_, kListsOfOneKey)),
                 .delta = 1,
                 .ttl = std::chrono::milliseconds(100)});
    }
    const size_t operation =
        record_->Begin({.process = process_, .op = HistoryOp::kTxn, .steps = steps});
    const BatchResult result = Atomically(batch, {.timeout = timeout});
    const bool is_done = Look(result, &steps).has_value();
    record_->Place(operation, result.operations.front().receipt);
    record_->EndSteps(operation, result, steps);
    if (is_done) {
      record_->Count("append");
    } else {
      record_->CountRefusal(result);
    }
    GoOnAfter(result);
  }

  std::optional<client::Watch> watch_;
  std::map<std::string, std::string> watched_;  // the last text of each list
};

}  // namespace

std::unique_ptr<HistoryUser> NewAppendUser(HistoryRecord* record, HistoryTarget target,
                                           uint64_t seed) {
  return std::make_unique<AppendUser>(record, std::move(target), seed);
}

}  // namespace quorate
