// Runs the commands of libraries.py with the C++ library: library_driver CONNECTION.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/encoding.h"
#include "kv/v1/errors.pb.h"
#include "quorate/client.h"
#include "quorate/lock.h"
#include "quorate/transaction.h"

namespace quorate::client {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;

std::optional<milliseconds> TimeIn(const json& fields, const char* name) {
  return fields.contains(name) ? std::optional(milliseconds(fields.value(name, 0))) : std::nullopt;
}

// Returns the enum value that is named by its place among `words`, counted from 1.
template <class Enum>
Enum WordIn(const json& fields, const char* name, const std::vector<std::string>& words) {
  const auto found = std::ranges::find(words, fields.value(name, ""));
  return static_cast<Enum>(found == words.end() ? 0 : found - words.begin() + 1);
}

QuorumSize QuorumIn(const json& fields, const char* name) {
  return WordIn<QuorumSize>(
      fields, name, {"one", "two", "three", "four", "five", "six", "seven", "quorum", "all"});
}

std::optional<RequestId> RequestIdIn(const json& command) {
  return RequestId::Parse(command.value("request_id", ""));
}

BatchOperation OperationOf(const json& fields) {
  using Kind = BatchOperation::Kind;
  static const std::map<std::string, Kind> kinds = {
      {"get", Kind::kGet},     {"put", Kind::kPut},     {"delete", Kind::kDelete},
      {"touch", Kind::kTouch}, {"check", Kind::kCheck}, {"increment", Kind::kIncrement}};
  BatchOperation operation{.kind = kinds.at(fields.at("kind")),
                           .key = fields.at("key"),
                           .value = fields.value("value", ""),
                           .delta = fields.value("delta", int64_t{0}),
                           .context = FromHex(fields.value("context", "")).value(),
                           .ttl = TimeIn(fields, "ttl_ms")};
  operation.condition = {.if_absent = fields.value("if_absent", false),
                         .if_version = Version::FromHex(fields.value("if_version", "")),
                         .if_present = fields.value("if_present", false)};
  if (fields.contains("if_value")) {
    operation.condition.if_value = fields.value("if_value", "");
  }
  return operation;
}

BatchOperations OperationsIn(const json& command) {
  BatchOperations operations;
  for (const json& fields : command.at("operations")) {
    operations.Add(OperationOf(fields));
  }
  return operations;
}

ScanRange RangeOf(const json& fields) {
  return {.prefix = fields.value("prefix", ""),
          .begin = fields.value("begin", ""),
          .end = fields.value("end", "")};
}

// The other libraries do not count an absent key as a failure.
template <class R>
json JsonOf(const R& result) {
  const bool is_done = result.ok() || result.absent();
  const auto reason = static_cast<kv::v1::Reason>(result.exact_reason());
  json answer = {{"outcome", is_done ? "done" : OutcomeName(result.outcome)},
                 {"reason", kv::v1::Reason_Name(reason).substr(sizeof "REASON")},
                 {"message", result.status.ToString()}};
  if constexpr (requires { result.request_id; }) {
    answer["request_id"] = result.request_id ? json(result.request_id->ToString()) : json();
  }
  if constexpr (requires { result.current_version; }) {
    answer["current_version"] =
        result.current_version ? json(result.current_version->ToHex()) : json();
    answer["current_value"] = result.current_value ? json(*result.current_value) : json();
    answer["existed"] = result.existed;
  }
  if constexpr (requires {
                  result.receipt.served_by;
                  result.version;
                }) {
    std::string served_by(ServedByName(result.receipt.served_by));
    std::ranges::replace(served_by, '-', '_');
    answer.update({{"version", result.ok() ? json(result.version.ToHex()) : json()},
                   {"served_by", served_by},
                   {"linearizable", result.receipt.linearizable},
                   {"owners", result.receipt.owners.size()}});
  }
  if constexpr (requires { result.siblings; }) {
    answer.update({{"value", result.ok() ? json(result.value) : json()},
                   {"siblings", result.siblings},
                   {"context", absl::BytesToHexString(result.context)},
                   {"ttl_ms", result.ttl.value_or(milliseconds(0)).count()}});
  }
  if constexpr (requires { result.count; }) {
    answer["count"] = result.count;
  }
  if constexpr (requires { result.number; }) {
    answer["number"] = result.number;
  }
  return answer;
}

json JsonOfBatch(const BatchResult& batch, bool atomic) {
  json answer = atomic ? JsonOf(batch) : json::object();
  for (const BatchOperationResult& result : batch.operations) {
    if (atomic && !batch.ok() && result.exact_reason() == ExactReason::kConditionFalse) {
      answer["operation"] = answer["results"].size();
    }
    answer["results"].push_back(JsonOf(result));
  }
  return answer;
}

// Keeps the watch and the lock between commands.
class Driver {
 public:
  Driver(Client* client, milliseconds timeout) : client_(client), timeout_(timeout) {}

  json Run(const json& command) {
    static const std::map<std::string, json (Driver::*)(const json&)> commands = {
        {"create", &Driver::Create},
        {"drop", &Driver::Drop},
        {"execute", &Driver::Execute},
        {"batch", &Driver::Batch},
        {"transact", &Driver::Transact},
        {"transfer", &Driver::Transfer},
        {"count", &Driver::Count},
        {"scan", &Driver::Scan},
        {"watch", &Driver::StartWatch},
        {"events", &Driver::Events},
        {"lock", &Driver::TakeLock},
        {"held", &Driver::Held},
        {"commit", &Driver::Commit},
        {"unlock", &Driver::Unlock},
        {"ping", &Driver::Ping},
        {"page", &Driver::Page},
        {"get_many", &Driver::GetMany},
        {"put_many", &Driver::PutMany},
        {"delete_many", &Driver::DeleteMany},
        {"delete_prefix", &Driver::DeletePrefix},
        {"function", &Driver::Function}};
    name_ = command.at("keyspace");
    const json options = command.value("options", json::object());
    read_ = {
        .timeout = TimeIn(options, "timeout_ms").value_or(timeout_),
        .read = WordIn<ReadMode>(options, "read", {"linearizable", "bounded", "session", "any"}),
        .staleness_bound = TimeIn(options, "staleness_ms").value_or(milliseconds(0)),
        .quorum = QuorumIn(options, "quorum")};
    if (options.contains("session")) {
      read_.session = Session::Restore(options.at("session")).value_or(Session());
    }
    json answer = {{"outcome", "done"}};
    answer.update((this->*commands.at(command.at("do")))(command));
    answer["session"] = read_.session ? json(read_.session->Export()) : json();
    return answer;
  }

 private:
  [[nodiscard]] Keyspace keyspace() const { return client_->keyspace(name_); }

  json Create(const json& command) {
    const json& fields = command.at("policy");
    Policy policy;
    policy.replication = WordIn<Replication>(fields, "replication", {"raft", "quorum"});
    policy.conflict = WordIn<Conflict>(fields, "conflict", {"lww", "siblings"});
    policy.routing = WordIn<Routing>(fields, "routing", {"tag", "whole"});
    policy.read_quorum = QuorumIn(fields, "read_quorum");
    policy.partitions = fields.value("partitions", 0U);
    const CreateKeyspaceResult result = client_->CreateKeyspace(name_, policy);
    json answer = JsonOf(result);
    answer["created"] = result.created;
    return answer;
  }

  json Drop(const json& /*command*/) {
    const DropKeyspaceResult result = client_->DropKeyspace(name_);
    return result.ok() || result.reason == Reason::kKeyspaceNotFound
               ? json{{"existed", result.ok()}}
               : JsonOf(result);
  }

  json Execute(const json& command) {
    using Kind = BatchOperation::Kind;
    const BatchOperation operation = OperationOf(command.at("operation"));
    const WriteOptions write{.timeout = read_.timeout,
                             .condition = operation.condition,
                             .request_id = RequestIdIn(command),
                             .session = read_.session,
                             .quorum = read_.quorum,
                             .context = operation.context,
                             .ttl = operation.ttl};
    if (operation.kind == Kind::kIncrement) {
      const IncrementResult result = keyspace().Increment(
          operation.key, operation.delta,
          {.timeout = write.timeout, .request_id = write.request_id, .ttl = write.ttl});
      json answer = JsonOf(result);
      answer["number"] = result.value;
      return answer;
    }
    if (operation.kind == Kind::kTouch) {
      const WriteResult result = keyspace().Touch(operation.key, write);
      json answer = JsonOf(result);
      answer["existed"] = result.ok();
      return answer;
    }
    return operation.kind == Kind::kGet ? JsonOf(keyspace().Get(operation.key, read_))
           : operation.kind == Kind::kPut
               ? JsonOf(keyspace().Put(operation.key, operation.value, write))
               : JsonOf(keyspace().Delete(operation.key, write));
  }

  json Batch(const json& command) {
    const BatchOptions options{.timeout = read_.timeout,
                               .atomic = command.at("atomic"),
                               .request_id = RequestIdIn(command)};
    return JsonOfBatch(keyspace().Batch(OperationsIn(command), options), options.atomic);
  }

  json Transact(const json& command) {
    std::vector<TransactionStep> steps;
    for (const json& fields : command.at("operations")) {
      steps.push_back(
          {.keyspace = fields.value("keyspace", name_), .operation = OperationOf(fields)});
    }
    return JsonOfBatch(client_->Transact(steps, {.request_id = RequestIdIn(command)}), true);
  }

  json Transfer(const json& command) {
    const int amount = command.at("amount");
    const std::string from = command.at("from");
    const std::string to = command.at("to");
    TransactionResult result = client_->Transact([&](Transaction& transaction) {
      const int source = std::stoi(transaction.Get(name_, from).value_or("0"));
      const int target = std::stoi(transaction.Get(name_, to).value_or("0"));
      transaction.Put(name_, from, std::to_string(source - amount));
      transaction.Put(name_, to, std::to_string(target + amount));
      return source < amount ? absl::OutOfRangeError("too little") : absl::OkStatus();
    });
    for (const auto steps = result.steps; result.outcome == Outcome::kUnknown;) {
      result = client_->Transact(steps, {.request_id = result.request_id});
    }
    return absl::IsOutOfRange(result.status) ? json{{"outcome", "not-done"}, {"reason", "TOO_POOR"}}
                                             : JsonOf(result);
  }

  json Count(const json& command) {
    std::vector<std::pair<std::string, CallFuture<IncrementResult>>> calls;
    for (const std::string key : command.at("keys")) {
      calls.emplace_back(key, keyspace().IncrementFuture(key, 1, {.timeout = read_.timeout}));
    }
    json sums = json::array();
    for (const auto& [key, call] : calls) {
      IncrementResult result = call.get();
      while (result.outcome == Outcome::kUnknown) {
        result = keyspace().Increment(key, 1, {.request_id = result.request_id});
      }
      sums.push_back(result.ok() ? json(result.value) : json());
    }
    return {{"sums", sums}};
  }

  json Scan(const json& command) {
    const json& fields = command.at("range");
    json keys = json::array();
    size_t bytes = 0;
    for (const auto& entry :
         keyspace().ScanAll(RangeOf(fields), {.keys_only = fields.value("keys_only", false),
                                              .reverse = fields.value("reverse", false)})) {
      if (keys.size() < fields.value("limit", SIZE_MAX)) {
        keys.push_back(entry.value().key);
        bytes += entry.value().value.size();
      }
    }
    return {{"keys", keys}, {"bytes", bytes}};
  }

  json Page(const json& command) {
    const json& fields = command.at("range");
    const CursorPage page = keyspace().Page(RangeOf(fields), fields.value("cursor", ""),
                                            {.timeout = read_.timeout,
                                             .limit = fields.value("limit", 0U),
                                             .reverse = fields.value("reverse", false)});
    json answer = JsonOf(page);
    answer.update(
        {{"keys", json::array()}, {"cursor", page.cursor.empty() ? json() : json(page.cursor)}});
    for (const ScanEntry& entry : page.entries) {
      answer["keys"].push_back(entry.key);
    }
    return answer;
  }

  json Ping(const json& /*command*/) { return JsonOf(client_->Ping({.timeout = read_.timeout})); }

  json GetMany(const json& command) {
    const BatchResult result = keyspace().GetMany(command.at("keys"), {.timeout = read_.timeout});
    json answer = JsonOf(result);
    answer["values"] = json::array();
    for (const BatchOperationResult& each : result.operations) {
      answer["values"].push_back(each.ok() ? json(each.value) : json());
    }
    return answer;
  }

  json PutMany(const json& command) {
    const std::vector<std::pair<std::string, std::string>> pairs = command.at("pairs");
    return JsonOf(keyspace().PutMany(pairs, TimeIn(command, "ttl_ms"), {.timeout = read_.timeout}));
  }

  json DeleteMany(const json& command) {
    return JsonOf(keyspace().DeleteMany(command.at("keys"), {.timeout = read_.timeout}));
  }

  json DeletePrefix(const json& command) {
    return JsonOf(keyspace().DeletePrefix(command.value("prefix", ""), read_.timeout));
  }

  json CallIn(Transaction& transaction, const BatchOperation& call) const {
    using Kind = BatchOperation::Kind;
    if (call.kind == Kind::kIncrement) {
      return transaction.Increment(name_, call.key, call.delta, call.ttl).value;
    }
    if (call.kind == Kind::kTouch) {
      return transaction.Touch(name_, call.key, call.ttl.value_or(kNeverExpires));
    }
    if (call.kind == Kind::kGet) {
      const GetResult got = transaction.Get(name_, call.key);
      return got.ok() ? json(got.value) : json();
    }
    call.kind == Kind::kPut ? transaction.Put(name_, call.key, call.value, call.ttl)
                            : transaction.Delete(name_, call.key);
    return nullptr;
  }

  json Function(const json& command) {
    json returned;
    json answer = JsonOf(client_->Transact([&](Transaction& transaction) {
      returned = json::array();
      for (const json& fields : command.at("operations")) {
        returned.push_back(CallIn(transaction, OperationOf(fields)));
      }
      return absl::OkStatus();
    }));
    answer["returned"] = returned;
    return answer;
  }

  json StartWatch(const json& command) {
    const json& fields = command.at("range");
    watch_ =
        keyspace().Watch({.key = fields.value("key", ""), .prefix = fields.value("prefix", "")},
                         {.from_now = fields.value("from_now", false),
                          .resume_token = FromHex(fields.value("resume_token", "")).value()});
    events_.clear();
    return Events(command);
  }

  json Events(const json& command) {
    const ptrdiff_t count = command.at("count");
    while (std::ssize(events_) < count) {
      const WatchUpdate update = watch_.Next();
      if (!update.ok()) {
        return JsonOf(update);
      }
      for (const WatchEvent& event : update.events) {
        const std::string text = PrintedText(event.kind) + " " + event.key + " " + event.value;
        events_.emplace_back(absl::StripAsciiWhitespace(text));
      }
    }
    const std::vector<std::string> events(events_.begin(), events_.begin() + count);
    events_.erase(events_.begin(), events_.begin() + count);
    return {{"events", events}, {"resume_token", absl::BytesToHexString(watch_.resume_token())}};
  }

  json TakeLock(const json& command) {
    const json& fields = command.at("lock");
    LockResult taken =
        Lock::Acquire(keyspace(), fields.value("name", ""), milliseconds(fields.value("ttl_ms", 0)),
                      {.value = fields.value("value", ""), .wait_max = TimeIn(fields, "wait_ms")});
    if (taken.reason == Reason::kConditionFalse) {
      return {{"outcome", "not-done"}, {"reason", "LOCK_TIMEOUT"}};
    }
    if (!taken.ok()) {
      return JsonOf(taken);
    }
    lock_ = std::move(taken.lock);
    return {{"token", lock_.token().ToHex()}};
  }

  json Held(const json& /*command*/) { return {{"held", lock_.held()}}; }

  json Commit(const json& command) {
    return JsonOfBatch(lock_.Commit(OperationsIn(command)), true);
  }

  json Unlock(const json& /*command*/) {
    (void)lock_.Release();  // if this fails, the key expires
    return {{"held", !lock_.lost()}};
  }

  Client* const client_;
  const milliseconds timeout_;
  std::string name_;
  ReadOptions read_;
  Watch watch_;
  std::vector<std::string> events_;
  Lock lock_;
};

int Drive(const json& connection) {
  const auto client =
      Client::Connect({.endpoints = {connection.value("endpoints", "")},
                       .default_timeout = milliseconds(connection.value("timeout_ms", 0))},
                      {.ca_file = connection.value("ca_file", ""),
                       .cert_file = connection.value("cert_file", ""),
                       .key_file = connection.value("key_file", ""),
                       .token_file = connection.value("token_file", "")});
  Driver driver(client.value().get(), milliseconds(connection.value("timeout_ms", 0)));
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << driver.Run(json::parse(line)) << '\n' << std::flush;
  }
  return 0;
}

}  // namespace
}  // namespace quorate::client

int main(int count, char** arguments) {
  return count == 2 ? quorate::client::Drive(nlohmann::json::parse(arguments[1])) : 2;
}
