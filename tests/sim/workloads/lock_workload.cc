#include "tests/sim/workloads/lock_workload.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

constexpr uint32_t kLockContenders = 5;
constexpr std::array<const char*, 2> kLockNames = {"lock", "{locks}other"};
constexpr std::array<uint64_t, 4> kLockTtlsMs = {200, 600, 1500, 3000};
// To each side of true time, as for nodes: two clocks differ by less than 1 %.
constexpr double kLockClockDrift = 0.0049;
constexpr size_t kLockViolationsMax = 10;

}  // namespace

std::vector<Operation> DrawLock(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "lock", kLockContenders, &random);
  for (Operation& operation : operations) {
    const uint64_t pick = UniformBelow(random, 100);
    if (pick < 40) {
      const uint64_t name = Chance(random, 0.7) ? 0 : 1;
      const uint64_t ttl = kLockTtlsMs[UniformBelow(random, kLockTtlsMs.size())];
      operation.words = {"take", std::to_string(name), std::to_string(ttl)};
    } else if (pick < 44) {
      operation.words = {"pause", std::to_string(1 + UniformBelow(random, 2500))};
    } else {
      operation.words = {pick < 46 ? "stop" : pick < 80 ? "write" : "release"};
    }
  }
  return operations;
}

LockWorkload::LockWorkload(const WorkloadContext& context)
    : Workload(context), contenders_(kLockContenders), onlooker_(MakeClient("lock onlooker")) {
  SeededRandom random = context.scheduler->RandomFor("rates of lock holders");
  for (uint32_t i = 0; i < kLockContenders; ++i) {
    contenders_[i].process = std::make_unique<LockProcess>(
        context.scheduler, context.network, context.cluster, fmt::format("lock {}", i + 1),
        1 + (Chance(random, 0.5) ? kLockClockDrift : -kLockClockDrift));
  }
}

LockWorkload::~LockWorkload() {
  for (const Contender& who : contenders_) {
    who.process->core().Close();
  }
}

absl::Status LockWorkload::Begin(const Operation& operation) {
  std::vector<uint64_t> numbers;
  for (size_t i = 1; i < operation.words.size(); ++i) {
    if (const auto number = ParseNumber(operation.words[i]); number.ok()) {
      numbers.push_back(*number);
    }
  }
  const std::map<std::string, size_t> verbs = {
      {"take", 2}, {"stop", 0}, {"write", 0}, {"release", 0}, {"pause", 1}};
  const auto verb = verbs.find(operation.words.front());
  if (verb == verbs.end() || numbers.size() != verb->second ||
      operation.words.size() != 1 + verb->second || operation.client < 1 ||
      operation.client > kLockContenders) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  Contender* const who = &contenders_[operation.client - 1];
  if (who->paused || !Do(who, operation, numbers)) {
    ReadLock(kLockNames[operation.client % kLockNames.size()], operation.timeout);
  }
  return absl::OkStatus();
}

bool LockWorkload::Do(Contender* who, const Operation& operation,
                      const std::vector<uint64_t>& numbers) {
  const std::string& verb = operation.words.front();
  if (verb == "take" && who->call == nullptr && who->lock == nullptr) {
    Take(who,
         {.name = kLockNames[numbers[0] % kLockNames.size()],
          .ttl = milliseconds(numbers[1]),
          .wait_max = operation.timeout},
         [] {});
  } else if (verb == "stop" && who->call != nullptr) {
    who->call->Stop();
  } else if ((verb == "write" || verb == "take") && who->lock != nullptr) {
    // A holder has several under way, and works instead of asking for another lock.
    Write(who, [](bool) {});
    Write(who, [](bool) {});
  } else if (verb == "release" && who->lock != nullptr) {
    Release(who);
  } else if (verb == "pause") {
    Pause(who, milliseconds(numbers[0]));
  } else {
    return false;
  }
  return true;
}

void LockWorkload::Take(Contender* who, client::LockSpec spec, std::function<void()> then) {
  spec.keyspace = context_.keyspace;
  spec.value = who->process->name();
  spec.on_lost = [this, who] {
    ++counts_["lock_lost"];
    Trace(who->process->name() + " has lost its lock");
  };
  bool contended = false;
  for (const Contender& other : contenders_) {
    contended |= other.lock != nullptr && other.lock->key() == spec.name && other.lock->held();
  }
  ++under_way_;
  who->call = who->process->Acquire(std::move(spec), [this, who, contended, next = std::move(then)](
                                                         const client::TakenLock& taken) {
    --under_way_;
    who->call = nullptr;
    CountWrite(taken.outcome);
    if (taken.ok()) {
      JudgeTaken(*who, *taken.key);
      who->lock = taken.key;
      ++counts_[contended ? "lock_taken_after_another" : "lock_taken_at_once"];
    } else {
      Trace(fmt::format("{} gives up: {}", who->process->name(), taken.status.ToString()));
      ++counts_[taken.outcome == client::Outcome::kUnknown ? "lock_unknown" : "lock_gave_up"];
    }
    next();
  });
}

// Two begin to hold a lock together only when one of them is told that it has it.
void LockWorkload::JudgeTaken(const Contender& who, const client::LockKey& lock) {
  const std::string what =
      fmt::format("{} gets {} with {}", who.process->name(), lock.key(), lock.token().ToHex());
  Trace(what);
  for (const Contender& other : contenders_) {
    if (other.lock != nullptr && other.lock->key() == lock.key() && other.lock->held()) {
      Wrong(fmt::format("two hold one lock: {}, and {} has it", what, other.process->name()));
    }
  }
  std::set<client::Version>& tokens = tokens_[lock.key()];
  if (!tokens.empty() && lock.token() <= *tokens.rbegin()) {
    Wrong(fmt::format("tokens do not rise: {} after {}", what, tokens.rbegin()->ToHex()));
  }
  tokens.insert(lock.token());
}

void LockWorkload::Write(Contender* who, std::function<void(bool done)> then) {
  client::LockKey& lock = *who->lock;
  client::BatchOperations operations;
  operations.Put(client::KeyBesideLock(lock.key(), fmt::format("written/{}", ++writes_)),
                 lock.token().ToHex());
  const bool overtaken = lock.token() < *tokens_[lock.key()].rbegin();
  ++under_way_;
  lock.Commit(operations, {},
              [this, overtaken, next = std::move(then)](const client::BatchResult& result) {
                --under_way_;
                CountWrite(result.outcome);
                const bool refused = result.reason == client::Reason::kConditionFalse;
                counts_["lock_late_write_refused"] += overtaken && refused ? 1 : 0;
                next(result.ok());
              });
}

void LockWorkload::Release(Contender* who) {
  Trace(who->process->name() + " releases");
  ++under_way_;
  std::exchange(who->lock, nullptr)->Release([this](const client::Result& released) {
    --under_way_;
    CountWrite(released.outcome);
  });
}

void LockWorkload::Pause(Contender* who, Duration time) {
  who->paused = true;
  who->process->Pause();
  ++under_way_;
  context_.scheduler->After(time, "lock holder goes on", kNoNode, [this, who] {
    --under_way_;
    who->paused = false;
    who->process->Resume();
    if (who->lock != nullptr) {
      Write(who, [](bool) {});
    }
  });
}

void LockWorkload::ReadLock(const std::string& name, Duration timeout) {
  std::shared_ptr<client::LockKey> lock;
  for (const Contender& who : contenders_) {
    if (who.lock != nullptr && who.lock->key() == name && who.lock->held()) {
      lock = who.lock;
    }
  }
  ++under_way_;
  onlooker_->core().Get(
      context_.keyspace, name, {.timeout = timeout}, [this, lock](const client::GetResult& read) {
        --under_way_;
        const bool served = read.ok() || read.absent();
        CountRead(served);
        if (served && lock != nullptr && lock->held() && read.version != lock->token()) {
          Wrong(fmt::format("a lock is held without its key: {} with {}", lock->key(),
                            lock->token().ToHex()));
        }
      });
}

void LockWorkload::Settle() {
  for (Contender& contender : contenders_) {
    Contender* const who = &contender;
    if (who->lock != nullptr) {
      Release(who);
    }
    const client::LockSpec spec{.name = kLockNames[0],
                                .ttl = std::chrono::seconds(8),
                                .wait_max = std::chrono::seconds(50)};
    Take(who, spec, [this, who] {
      if (who->lock == nullptr) {
        Wrong(who->process->name() + " gets no lock after the faults");
        return;
      }
      Write(who, [this, who](bool done) {
        counts_["lock_written_in_the_end"] += done ? 1 : 0;
        Release(who);
      });
    });
  }
}

void LockWorkload::ReadEverything() {
  if (counts_["lock_written_in_the_end"] == 0) {
    Wrong("no holder of a lock could write after the faults");
  }
  for (const char* name : kLockNames) {
    ReadWrites(name, "");
  }
}

// Those of unknown outcome too. A lock and what lies beside it have versions of one log.
void LockWorkload::ReadWrites(const std::string& name, const std::string& page_token) {
  ++under_way_;
  contenders_.front().process->core().Scan(
      context_.keyspace, {.prefix = client::KeyBesideLock(name, "written/")},
      {.timeout = std::chrono::seconds(20), .page_token = page_token},
      [this, name](const client::ScanPage& page) {
        --under_way_;
        CountRead(page.ok());
        const std::set<client::Version>& tokens = tokens_[name];
        for (const client::ScanEntry& entry : page.entries) {
          ++counts_["lock_writes_judged"];
          const auto next =
              tokens.upper_bound(client::Version::FromHex(entry.value).value_or(client::Version()));
          if (next != tokens.end() && *next < entry.version) {
            Wrong(fmt::format("a holder that was none any more wrote {}: token {}, at {}, after {}",
                              entry.key, entry.value, entry.version.ToHex(), next->ToHex()));
          }
        }
        if (!page.next_page_token.empty()) {
          ReadWrites(name, page.next_page_token);
        }
      });
}

void LockWorkload::Wrong(std::string what) {
  if (wrong_.size() < kLockViolationsMax) {
    wrong_.push_back(std::move(what));
  }
}

void LockWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  for (const auto& [name, count] : counts_) {
    (*counts)[name] += count;
  }
}

}  // namespace quorate::sim
