#include "server/service/guard/audit_trail.h"

#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <utility>

#include "common/tls/user_names.h"
#include "fmt/chrono.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/cluster/state/cluster_state.h"
#include "server/redis/command.h"
#include "server/service/batch_plan.h"
#include "server/service/json_text.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Larger ones are refused anyway.
constexpr size_t kAuditedRequestBytesMax = 4096;
// A few lines must not fill the files, and push out all others.
constexpr size_t kKeyBytesInBatchMax = 128;
// A line has so many Redis commands, and so many of their keys.
constexpr size_t kAuditedRedisItemsMax = 2048;

void AddText(std::string_view name, std::string_view text, std::string* json) {
  *json += fmt::format(",\"{}\":", name);
  AppendJsonString(text, json);
}

void AddKey(std::string_view name, std::string_view key, size_t bytes_max, std::string* json) {
  AppendJsonBytes(name, key.substr(0, bytes_max), json);
  if (key.size() > bytes_max) {
    *json += fmt::format(R"(,"{}_bytes":{})", name, key.size());
  }
}

void AddKeys(const Message& message, size_t bytes_max, std::string* json) {
  for (const char* name : {"key", "prefix", "begin", "end", "routing_key"}) {
    const FieldDescriptor* const field = message.GetDescriptor()->FindFieldByName(name);
    std::string scratch;
    const std::string_view key =
        field == nullptr ? std::string_view()
                         : message.GetReflection()->GetStringReference(message, field, &scratch);
    if (!key.empty()) {
      *json += ',';
      AddKey(name, key, bytes_max, json);
    }
  }
}

void AddOperations(const kv::v1::BatchRequest& batch, std::string* json) {
  *json += ",\"operations\":[";
  for (int i = 0; i < std::min(batch.operations_size(), kBatchOperationsMax); ++i) {
    const kv::v1::BatchOperation& operation = batch.operations(i);
    const FieldDescriptor* const kind =
        kv::v1::BatchOperation::GetReflection()->GetOneofFieldDescriptor(
            operation, kv::v1::BatchOperation::GetDescriptor()->oneof_decl(0));
    *json +=
        fmt::format(R"({}{{"op":"{}")", i == 0 ? "" : ",", kind == nullptr ? "" : kind->name());
    if (kind != nullptr) {
      AddKeys(kv::v1::BatchOperation::GetReflection()->GetMessage(operation, kind),
              kKeyBytesInBatchMax, json);
    }
    *json += '}';
  }
  *json += ']';
}

// The name comes from the table, because an unknown one may be a misplaced value.
void BeginRedisCommand(const internal::v1::RedisCommand& command, std::string* json) {
  const redis::CommandSpec* const spec = redis::FindCommand(command.arguments(0));
  *json += fmt::format(R"({}{{"op":"{}","db":{},"keys":[)", json->back() == '[' ? "" : ",",
                       spec == nullptr ? "unknown" : spec->name, command.database());
}

// An EXEC appears as its queued commands.
void AddRedisCommands(const internal::v1::ExecuteRequest& request, std::string* json) {
  size_t commands = 0;
  size_t keys = 0;
  const auto add = [&](const internal::v1::RedisCommand& command) {
    if (command.arguments().empty() || ++commands > kAuditedRedisItemsMax) {
      return;
    }
    BeginRedisCommand(command, json);
    redis::ForEachKey(command, [&](const redis::CommandSpec&, uint32_t, std::string_view key) {
      if (++keys <= kAuditedRedisItemsMax) {
        *json += json->back() == '[' ? "{" : ",{";
        AddKey("key", key, kKeyBytesInBatchMax, json);
        *json += '}';
      }
    });
    *json += "]}";
  };
  *json += R"(,"commands":[)";
  for (const internal::v1::RedisCommand& command : request.commands()) {
    std::ranges::for_each(command.queued(), add);
    if (command.queued().empty()) {
      add(command);
    }
  }
  *json += std::max(commands, keys) > kAuditedRedisItemsMax ? R"(],"truncated":true)" : "]";
  if (!request.refusal().empty()) {
    AddText("limited_to", request.access() == internal::v1::REDIS_ACCESS_READ ? "reads" : "deletes",
            json);
  }
}

// With the id of a token, as its lines name it.
void AddChangeOfAccess(kv::v1::ChangeAccessRequest* request, std::string* json) {
  kv::v1::AccessChange& change = *request->mutable_change();
  kv::v1::UserToken* const token = change.has_create_user()  ? change.mutable_create_user()
                                   : change.has_add_token()  ? change.mutable_add_token()
                                   : change.has_drop_token() ? change.mutable_drop_token()
                                                             : nullptr;
  if (token != nullptr && !token->hash().empty()) {
    AddText("of_token", HexId(token->hash().substr(0, kTokenIdBytes)), json);
    token->clear_hash();
  }
}

void AddRequest(const Message& request, std::string* json) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  if (google::protobuf::util::MessageToJsonString(request, &text, options).ok()) {
    *json += ",\"request\":" + text;
  }
}

void AddCaller(const AuditTrail::Entry& entry, std::string* json) {
  const internal::v1::Caller& caller = entry.caller;
  const auto name = NameOfCaller(
      entry.view == nullptr ? kv::v1::Access::default_instance() : entry.view->access(), caller);
  const std::string& claim = caller.has_token() ? caller.token_user() : caller.certificate_name();
  if (!claim.empty()) {
    AddText(name.ok() ? "user" : "claims", claim, json);
  }
  if (!caller.token_hash().empty()) {
    AddText("token", HexId(caller.token_hash().substr(0, kTokenIdBytes)), json);
  }
  AddText("from", caller.address(), json);
}

std::string_view OutcomeWord(const absl::Status& status, bool changes) {
  const bool unknown = changes && OutcomeOf(status) != kv::v1::OUTCOME_NOT_DONE;
  return status.ok() ? "done" : unknown ? "unknown" : "not-done";
}

// A batch is answered with OK whatever became of its operations.
void AddOutcomes(const kv::v1::BatchResponse& batch, std::string* json) {
  std::string_view all;
  *json += R"(,"outcomes":[)";
  for (const kv::v1::BatchResult& result : batch.results()) {
    const std::string_view one = OutcomeWord(StatusIn(result), /*changes=*/true);
    *json += fmt::format(R"({}"{}")", all.empty() ? "" : ",", one);
    all = all.empty() || all == one ? one : "mixed";
  }
  *json += ']';
  AddText("outcome", all, json);
}

void AddOutcome(const AuditTrail::Entry& entry, std::string* json) {
  if (entry.answer != nullptr &&
      entry.answer->GetDescriptor() == kv::v1::BatchResponse::GetDescriptor()) {
    AddOutcomes(static_cast<const kv::v1::BatchResponse&>(*entry.answer), json);
    return;
  }
  AddText("outcome", entry.served ? "served" : OutcomeWord(entry.status, entry.call.changes()),
          json);
  if (!entry.status.ok()) {
    const std::string& reason = kv::v1::Reason_Name(ReasonOf(entry.status));
    AddText("reason", std::string_view(reason).substr(reason.find('_') + 1), json);
  }
}

NodeId NodeOfEntry(const AuditTrail::Entry& entry) {
  return entry.view == nullptr ? NodeId() : entry.view->self();
}

}  // namespace

std::string AuditDetailsOf(const Message& request) {
  std::string json;
  const google::protobuf::Descriptor* const type = request.GetDescriptor();
  if (type == kv::v1::BatchRequest::GetDescriptor()) {
    AddOperations(static_cast<const kv::v1::BatchRequest&>(request), &json);
  } else if (type == internal::v1::ExecuteRequest::GetDescriptor()) {
    AddRedisCommands(static_cast<const internal::v1::ExecuteRequest&>(request), &json);
  } else if (type->FindFieldByName("header") != nullptr) {
    AddKeys(request, kKeyBytesMax, &json);
  } else if (type == kv::v1::LoadRecordsRequest::GetDescriptor()) {
    return json;  // it has values, which the log never holds
  } else if (request.ByteSizeLong() > kAuditedRequestBytesMax) {
    // Unknown fields may be what makes the request too large, and must not hide the others.
    const std::unique_ptr<Message> known(request.New());
    known->CopyFrom(request);
    known->DiscardUnknownFields();
    return known->ByteSizeLong() > kAuditedRequestBytesMax ? json : AuditDetailsOf(*known);
  } else if (type == kv::v1::ChangeAccessRequest::GetDescriptor()) {
    auto change = static_cast<const kv::v1::ChangeAccessRequest&>(request);
    AddChangeOfAccess(&change, &json);
    AddRequest(change, &json);
  } else {
    AddRequest(request, &json);
  }
  return json;
}

bool AuditTrail::TakeRefusal(const Entry& entry, uint64_t* left_out) {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  if (now >= second_ends_) {
    second_ends_ = now + std::chrono::seconds(1);
    refusals_ = 0;
  }
  const bool by_quota = absl::IsResourceExhausted(entry.status);
  if (refusals_ >= (by_quota ? kQuotaRefusalsPerSecond : kRefusalsPerSecond)) {
    node_ = NodeOfEntry(entry);
    if (++left_out_ == 1 && timers_ != nullptr) {
      timers_->PostAt(second_ends_ + std::chrono::seconds(1), [this] { WriteSuppressedCount(); });
    }
    return false;
  }
  ++refusals_;
  *left_out = std::exchange(left_out_, 0);
  return true;
}

std::string AuditTrail::BeginLine(NodeId node) const {
  const WallMicros now = clock_->WallNow();
  return fmt::format(R"({{"time":"{:%FT%T}.{:06}Z","node":{})",
                     fmt::gmtime(static_cast<std::time_t>(now / 1'000'000)), now % 1'000'000,
                     node.value());
}

void AuditTrail::WriteSuppressedCount() {
  const MutexLock lock(&mutex_);
  if (const uint64_t count = std::exchange(left_out_, 0); count != 0) {
    log_->Append(AuditKind::kRefused, BeginLine(node_) + fmt::format(R"(,"left_out":{}}})", count),
                 nullptr);
  }
}

void AuditTrail::Write(AuditKind kind, const Entry& entry, Task then) {
  uint64_t left_out = 0;
  if (log_ == nullptr || (kind == AuditKind::kRefused && !TakeRefusal(entry, &left_out))) {
    if (then != nullptr) {
      then();
    }
    return;
  }
  std::string json = BeginLine(NodeOfEntry(entry));
  AddCaller(entry, &json);
  AddText("call", entry.call.method, &json);
  if (!entry.call.need.keyspace.empty()) {
    AddText("keyspace", entry.call.need.keyspace, &json);
  }
  json += entry.details;
  AddOutcome(entry, &json);
  if (left_out != 0) {
    json += fmt::format(R"(,"left_out":{})", left_out);
  }
  log_->Append(kind, std::move(json += '}'), std::move(then));
}

}  // namespace quorate
