#include "tests/sim/workloads/collections_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "common/status_macros.h"
#include "tests/sim/checkers/redis_request.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/sim_redis_connection.h"
#include "tests/sim/workloads/redis_workload.h"
#include "tests/sim/workloads/stored_collections.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

constexpr size_t kOpenCollectionRequestsMax = 8;
constexpr Duration kCollectionsReadWithin = std::chrono::seconds(7);
constexpr char kRestoredCollections[] = "redis-restored";
// A reply begins with its own length and that of the journal.
constexpr size_t kLengthLines = 2;

}  // namespace

std::vector<Operation> DrawCollections(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "collections", mix.nodes, &random);
  Duration previous{};
  for (Operation& operation : operations) {
    // Requests come in bursts, so that they meet in the executor.
    previous = operation.at = Chance(random, 0.5) ? previous : operation.at;
    operation.words = {Chance(random, 0.7) ? "write" : "read",
                       std::to_string(UniformBelow(random, 1'000'000))};
  }
  if (const size_t third = operations.size() / 3; third > 0 && Chance(random, 0.5)) {
    operations[third + UniformBelow(random, third)].words = {"backup"};
  }
  return operations;
}

absl::Status CollectionsWorkload::Begin(const Operation& operation) {
  const std::string& verb = operation.words.front();
  if (verb == "backup") {
    ++terminal_commands_;
    context_.terminal->Queue([this](kvctl::ClusterLink& link) {
      if (!stopped()) {
        BackUp(link);
      }
      --terminal_commands_;
    });
    return absl::OkStatus();
  }
  const bool writes = verb == "write";
  const auto seed = ParseNumber(operation.words.back());
  if (!seed.ok() || (!writes && verb != "read")) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  const uint32_t node = 1 + (operation.client - 1) % context_.cluster->size();
  if (open_.size() == kOpenCollectionRequestsMax || !context_.cluster->IsRunning(node)) {
    ++tally_.passed_over;
    return absl::OkStatus();
  }
  requests_.push_back(
      {.writes = writes, .seed = *seed, .position_min = writes_seen_ + (writes ? 1 : 0)});
  Send({node, kRedisKeyspace, operation.timeout},
       writes ? fmt::format("RPUSH journal {}", requests_.size() - 1) : "LLEN journal",
       writes ? CollectionModel().Write(*seed) : CollectionModel().Read(*seed));
  return absl::OkStatus();
}

void CollectionsWorkload::Send(const Target& target, const std::string& journal_command,
                               const CollectionModel::Steps& steps) {
  const bool is_copy = target.keyspace != kRedisKeyspace;
  std::string bytes = is_copy ? fmt::format("AUTH {} none\r\n", target.keyspace) : "";
  bytes += fmt::format("MULTI\r\n{}\r\n", journal_command);
  for (const CollectionModel::Step& step : steps) {
    bytes += step.command + "\r\n";
  }
  RedisRequest shape{.kind = RedisRequest::Kind::kExec};
  shape.commands.resize(steps.size() + (is_copy ? 2 : 1));
  const size_t number = requests_.size() - 1;
  const auto connection = open_[number] =
      std::make_shared<SimRedisConnection>(context_.scheduler, context_.network, context_.cluster,
                                           fmt::format("collections{}", target.node), target.node);
  connection->on_change = [this, number, shape, line = connection.get()] {
    if (const auto reply = shape.TakeReply(&line->input); reply || line->closed()) {
      End(number, reply.value_or(""));
    }
  };
  connection->Send(bytes + "EXEC\r\n");
  context_.scheduler->After(target.timeout, "redis timeout", kNoNode,
                            [this, number] { End(number, ""); });
}

void CollectionsWorkload::End(size_t number, const std::string& reply) {
  const auto connection = open_.extract(number);
  if (connection.empty()) {
    return;
  }
  connection.mapped()->Close();
  Request& request = requests_[number];
  request.lines = SplitText(reply, "|");
  request.outcome = OutcomeOfRedisReply(reply);
  const std::string told =
      fmt::format("request {} of seed {}: {:.120}", number, request.seed, reply);
  Trace("collections: " + told);
  if (request.outcome == HistoryEnd::kOk && request.lines.size() < kLengthLines) {
    Violate("an unexpected reply to " + told);
    request.outcome = HistoryEnd::kInfo;
  }
  const bool is_ok = request.outcome == HistoryEnd::kOk;
  if (is_ok) {
    request.position = ParseNumber(request.lines[1].substr(1)).value_or(0);
    writes_seen_ = std::max(writes_seen_, request.position);
    if (request.position < request.position_min) {
      Violate(fmt::format("fewer than {} writes in {}", request.position_min, told));
    }
  }
  if (!request.writes) {
    CountRead(is_ok);
  } else if (request.outcome == HistoryEnd::kInfo) {
    ++counts_["collections_unknown"];
    CountWrite(client::Outcome::kUnknown);
  } else {
    CountWrite(is_ok ? client::Outcome::kDone : client::Outcome::kNotDone);
  }
}

void CollectionsWorkload::BackUp(kvctl::ClusterLink& link) {
  const auto store = std::make_shared<MemoryStore>();
  const size_t writes = writes_seen_;
  kvctl::BackupWriter writer(&link, store.get(),
                             {.names = {kRedisKeyspace}, .seed = 1 + requests_.size()});
  if (const auto saved = writer.Save();
      saved.ok() && kvctl::MissingIn(saved->snapshot.manifest).empty()) {
    backup_ = store;
    writes_before_backup_ = writes;
  }
}

void CollectionsWorkload::ReadEverything() {
  ++terminal_commands_;
  context_.terminal->Queue([this](kvctl::ClusterLink& link) {
    std::map<std::string, size_t> writes_min = {{kRedisKeyspace, writes_seen_}};
    if (backup_ != nullptr) {
      const auto restored = kvctl::Restore(
          &link, backup_.get(), {.keyspace = kRedisKeyspace, .as = kRestoredCollections});
      if (restored.ok()) {
        ++counts_["collections_restored"];
        writes_min[kRestoredCollections] = writes_before_backup_;
        link.SleepUntil(link.Now() + std::chrono::seconds(1));  // until all nodes know it
      } else {
        Violate("the restore failed: " + restored.status().ToString());
      }
    }
    for (const auto& [keyspace, writes] : writes_min) {
      if (const absl::Status status = Check(keyspace, writes); !status.ok()) {
        Violate(fmt::format("{}: {}", keyspace, status.ToString()));
      }
    }
    --terminal_commands_;
  });
}

absl::Status CollectionsWorkload::Check(const std::string& keyspace, size_t writes_min) {
  // This comes first, since the sweep must not depend on a client's request.
  ASSIGN_OR_RETURN(const StoredCollections stored, AwaitSweep(context_, keyspace));
  counts_["collections_pages"] += stored.live_pages;
  CollectionModel model;
  const size_t number = requests_.size();
  requests_.emplace_back();
  Send({1, keyspace, kCollectionsReadWithin}, "LRANGE journal 0 -1", model.ReadAll());
  context_.scheduler->RunUntilTrue([&] { return !open_.contains(number); },
                                   2 * kCollectionsReadWithin);
  const Request read = std::exchange(requests_[number], {});
  if (read.lines.size() < kLengthLines + read.position || read.position < writes_min) {
    return absl::InternalError(fmt::format("the last read has {} of at least {} writes: {}",
                                           read.position, writes_min, read.lines.front()));
  }
  const auto lines = std::span(read.lines).subspan(kLengthLines);
  RETURN_IF_ERROR(Replay(lines.first(read.position), &model));
  const std::string wrong = CollectionModel::Compare(model.ReadAll(), lines.subspan(read.position));
  return wrong.empty() ? absl::OkStatus() : absl::InternalError("at the end, " + wrong);
}

absl::Status CollectionsWorkload::Replay(std::span<const std::string> journal,
                                         CollectionModel* model) const {
  std::map<size_t, std::vector<size_t>> answered;  // by position
  for (size_t number = 0; number < requests_.size(); ++number) {
    if (requests_[number].outcome == HistoryEnd::kOk) {
      answered[requests_[number].position].push_back(number);
    }
  }
  std::set<size_t> applied;
  size_t writer = SIZE_MAX;
  CollectionModel::Steps written;
  for (size_t position = 0; position <= journal.size(); ++position) {
    if (position > 0) {
      ASSIGN_OR_RETURN(writer, ParseNumber(journal[position - 1]));
      if (writer >= requests_.size() || requests_[writer].outcome == HistoryEnd::kFail ||
          !applied.insert(writer).second) {
        return absl::InternalError(
            fmt::format("request {} was applied twice, or though it was refused", writer));
      }
      written = model->Write(requests_[writer].seed);
    }
    for (const size_t number : answered[position]) {
      const Request& request = requests_[number];
      const std::string wrong =
          request.writes && number != writer
              ? "it was acknowledged, but another write has its place"
              : CollectionModel::Compare(request.writes ? written : model->Read(request.seed),
                                         std::span(request.lines).subspan(kLengthLines));
      if (!wrong.empty()) {
        return absl::InternalError(fmt::format("request {}: {}", number, wrong));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::sim
