#include <cstdio>
#include <fstream>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/batch_input.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

struct BatchFlags {
  std::string keyspace;
  std::string file;
  bool atomic = false;
  std::string request_id;
  bool receipt = false;
  bool transacts = false;  // the command is `transact`
};

using OperationKind = client::BatchOperation::Kind;

constexpr size_t kVersionColumn = 3;  // in a ResultRow

// To a get an absent key is an answer, not a failure.
bool Served(const client::BatchOperation& operation, const client::BatchOperationResult& result) {
  return result.ok() ||
         (operation.kind == OperationKind::kGet && result.reason == client::Reason::kKeyNotFound);
}

Json ResultJson(const client::BatchOperation& operation, const client::BatchOperationResult& result,
                bool base64) {
  Json json = {{"op", OpName(operation.kind)}};
  SetBytes(json, "key", operation.key, base64);
  json["outcome"] = OutcomeName(result.outcome);
  if (result.ok()) {
    json["version"] = result.version.ToHex();
    if (operation.kind == OperationKind::kGet) {
      SetBytes(json, "value", result.value, base64);
      if (result.ttl) {
        json["ttl_ms"] = result.ttl->count();
      }
    } else if (operation.kind == OperationKind::kDelete) {
      json["existed"] = result.existed;
    } else if (operation.kind == OperationKind::kIncrement) {
      json["value"] = result.number;
    }
    return json;
  }
  json["reason"] = ReasonName(result.reason);
  json["message"] = std::string(result.status.message());
  if (result.reason == client::Reason::kConditionFalse) {
    json["current_version"] =
        result.current_version ? Json(result.current_version->ToHex()) : Json(nullptr);
    if (result.current_value) {
      SetBytes(json, "current_value", *result.current_value, base64);
    }
  }
  if (result.outcome == client::Outcome::kUnknown && result.request_id) {
    json["request_id"] = result.request_id->ToString();
  }
  return json;
}

std::vector<std::string> ResultRow(const Context& context, const client::BatchOperation& operation,
                                   const client::BatchOperationResult& result) {
  std::string detail = result.ok() ? "" : std::string(ReasonName(result.reason));
  if (result.outcome == client::Outcome::kUnknown && result.request_id) {
    detail += " --request-id " + result.request_id->ToString();
  } else if (result.ok() && operation.kind == OperationKind::kDelete) {
    detail = result.existed ? "existed" : "did not exist";
  } else if (result.ok() && result.ttl) {
    detail = "expires in " + TimeLeftText(result.ttl);
  }
  return {OpName(operation.kind),
          BytesCell(context, operation.key),
          std::string(OutcomeName(result.outcome)),
          result.ok() ? result.version.ToHex() : "",
          result.ok() && operation.kind == OperationKind::kIncrement
              ? fmt::format("{}", result.number)
              : BytesCell(context, result.current_value.value_or(result.value)),
          detail};
}

void PrintReceipts(const Context& context, const client::BatchResult& result, Json* results) {
  for (size_t i = 0; i < result.operations.size(); ++i) {
    const client::BatchOperationResult& each = result.operations[i];
    if (each.receipt.served_by == client::ServedBy::kUnspecified) {
      continue;
    }
    if (context.json()) {
      (*results)[i]["receipt"] = ReceiptJson(each.receipt);
      (*results)[i]["attempts"] = each.attempts;
    } else {
      fmt::print(stderr, "{}: {}\n", i + 1, ReceiptText(each.receipt, each.attempts));
    }
  }
}

// Returns the error of the whole request, with the id that makes a repeat safe.
absl::Status CheckWhole(Context& context, const client::BatchResult& result, absl::Status status) {
  client::WriteResult whole;
  static_cast<client::Result&>(whole) = result;
  whole.status = std::move(status);
  whole.request_id = result.request_id;
  return context.Check(whole);
}

absl::Status PrintBatch(Context& context, const client::BatchOperations& operations,
                        const client::BatchResult& result, bool receipt) {
  Table table({"op", "key", "outcome", "version", "value", "detail"});
  Json results = Json::array();
  size_t failed = 0;
  size_t written = 0;
  for (size_t i = 0; i < result.operations.size(); ++i) {
    const OperationKind kind = operations.all()[i].kind;
    const bool writes = kind != OperationKind::kGet && kind != OperationKind::kCheck;
    written += writes && result.operations[i].ok() ? 1 : 0;
    failed += Served(operations.all()[i], result.operations[i]) ? 0 : 1;
    table.Add(ResultRow(context, operations.all()[i], result.operations[i]));
    results.push_back(ResultJson(operations.all()[i], result.operations[i], context.base64()));
  }
  if (receipt) {
    PrintReceipts(context, result, &results);
  }
  context.Print(table, {{"outcome", OutcomeName(result.outcome)}, {"results", results}}, "results");
  if (written > 0) {
    context.NoteApplied("the lines that are done are applied, so do not repeat them");
  }
  const std::string message =
      fmt::format("{} of {} operations are not done; the first: {}", failed,
                  result.operations.size(), std::string(result.status.message()));
  return CheckWhole(context, result, absl::Status(result.status.code(), message));
}

absl::Status PrintTransaction(Context& context, const client::BatchOperations& operations,
                              const client::BatchResult& result, bool receipt,
                              const std::vector<std::string>& keyspaces) {
  Table table({"op", "keyspace", "key", "outcome", "version", "value", "detail"});
  Json results = Json::array();
  for (size_t i = 0; i < result.operations.size(); ++i) {
    const client::BatchOperation& operation = operations.all()[i];
    const client::BatchOperationResult& each = result.operations[i];
    std::vector<std::string> row = ResultRow(context, operation, each);
    results.push_back(ResultJson(operation, each, context.base64()));
    // A retried transaction lacks some versions. A check of an absent key has none to lack.
    if (each.ok() && each.version == client::Version() && operation.kind != OperationKind::kCheck) {
      results.back()["version"] = nullptr;
      row[kVersionColumn].clear();
    }
    results.back()["keyspace"] = keyspaces[i];
    row.insert(row.begin() + 1, keyspaces[i]);
    if (ReasonOf(each.status) == kv::v1::REASON_BATCH_NOT_APPLIED) {
      row.back() = "another operation failed";
    }
    table.Add(std::move(row));
  }
  if (receipt) {
    PrintReceipts(context, result, &results);
  }
  // The rows would only repeat an error that names no operation.
  if (const auto detail = DetailOf(result.status);
      result.ok() || (detail && detail->has_operation())) {
    context.Print(table, {{"outcome", OutcomeName(result.outcome)}, {"results", results}},
                  "results");
  }
  return CheckWhole(context, result, result.status);
}

client::BatchResult Transact(client::Client* client, const client::BatchOperations& operations,
                             const std::vector<std::string>& keyspaces,
                             const client::BatchOptions& options) {
  std::vector<client::TransactionStep> steps;
  for (const client::BatchOperation& operation : operations.all()) {
    steps.push_back({.keyspace = keyspaces[steps.size()], .operation = operation});
  }
  const client::TransactionResult result =
      client->Transact(steps, {.timeout = options.timeout, .request_id = options.request_id});
  return static_cast<const client::BatchResult&>(result);
}

absl::Status RunBatch(Context& context, const BatchFlags& flags) {
  std::ifstream file;
  if (flags.file != "-") {
    file.open(flags.file, std::ios::binary);
    if (!file.is_open()) {
      return UsageError("cannot read " + flags.file);
    }
  }
  std::vector<std::string> keyspaces;
  ASSIGN_OR_RETURN(const auto operations, AsUsage(ReadBatch(flags.file == "-" ? std::cin : file,
                                                            flags.transacts ? &keyspaces : nullptr,
                                                            context.options().keyspace)));
  if (context.options().is_encoding_typed()) {
    context.Warn(
        "--hex and --base64 apply only to the output; use key_b64 and value_b64 for binary input");
  }
  client::BatchOptions options;
  options.timeout = context.options().timeout;
  options.atomic = flags.atomic;
  RETURN_IF_ERROR(ParseRequestId(flags.request_id, &options.request_id));
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect());
  const auto result = flags.transacts ? Transact(client, operations, keyspaces, options)
                                      : client->keyspace(flags.keyspace).Batch(operations, options);
  if (result.operations.empty()) {
    return context.Check(result);
  }
  return flags.transacts ? PrintTransaction(context, operations, result, flags.receipt, keyspaces)
                         : PrintBatch(context, operations, result, flags.receipt);
}

}  // namespace

void AddBatchCommand(Command& root) {
  auto& flags = root.NewFlags<BatchFlags>();
  Command& batch = root.Add("batch", "Run many operations in one request", RunBatch, flags);
  batch.Argument("KEYSPACE", &flags.keyspace);
  batch.Argument("FILE", &flags.file, "JSON lines; - for standard input");
  batch.Flag("--atomic", &flags.atomic, "all or nothing; all keys must share a hash tag");
  batch.Flag("--request-id", &flags.request_id,
             "retry an atomic batch of unknown outcome with the id that it printed");
  batch.Flag("--receipt", &flags.receipt, "show how each operation was served");
  batch.examples = {
      {"kvctl batch orders changes.jsonl", "each line of JSON is a read, write or check"},
      {"kvctl batch orders changes.jsonl --atomic", "apply all or none"}};

  auto& own = root.NewFlags<BatchFlags>();
  own.transacts = true;
  Command& transact =
      root.Add("transact", "Apply operations on any keys, all or nothing", RunBatch, own);
  transact.Argument("FILE", &own.file,
                    "JSON lines as for batch, each with a keyspace; - for stdin");
  transact.Flag("--request-id", &own.request_id,
                "retry a transaction of unknown outcome with the id that it printed");
  transact.Flag("--receipt", &own.receipt, "show how the transaction was served");
  transact.examples = {{"kvctl transact transfer.jsonl", "a false condition applies nothing"}};
}

}  // namespace quorate::kvctl
