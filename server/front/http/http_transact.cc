#include "server/front/http/http_transact.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "common/encoding.h"
#include "common/text_parsing.h"
#include "proto/error_detail.h"
#include "proto/json_lines.h"
#include "server/front/http/http_text.h"
#include "server/service/batch_plan.h"
#include "server/service/json_text.h"
#include "server/service/transaction_plan.h"

namespace quorate {

absl::Status CheckHttpTransactHead(const HttpHead& head) {
  const std::string* const given = head.Header("content-type");
  const std::string type =
      given == nullptr ? "" : LowerCase(TrimBlanks(PartsOf(*given, ';').front()));
  return type == "application/json" || type == "application/x-ndjson"
             ? absl::OkStatus()
             : InvalidField(
                   "Content-Type",
                   "must be application/x-ndjson or application/json, as curl --json sends");
}

absl::Status ParseHttpRequestId(std::string_view text, kv::v1::RequestId* id) {
  if (const auto parsed = ParseRequestIdText(text); parsed && text == LowerCase(text)) {
    id->set_client_id(parsed->client_id);
    id->set_sequence(parsed->sequence);
    id->set_cluster_time_us(parsed->cluster_time_us);
  }
  return id->sequence() != 0 && id->cluster_time_us() != 0
             ? absl::OkStatus()
             : InvalidField("request_id",
                            "must be 32 random hexadecimal digits, a positive number and the "
                            "microseconds since 1970, joined by -");
}

absl::Status CheckHttpRequestIdTime(const kv::v1::RequestId& id, WallMicros now) {
  constexpr uint64_t kSecondUs = 1'000'000;
  const auto now_us = static_cast<uint64_t>(now);
  return id.cluster_time_us() <= now_us + kSecondUs
             ? absl::OkStatus()
             : InvalidField(
                   "request_id",
                   fmt::format("has a time {} s ahead of this node's clock; at most 1 s is "
                               "allowed. If this is a retry, keep the id and try later",
                               (id.cluster_time_us() - now_us + kSecondUs - 1) / kSecondUs));
}

absl::Status ParseHttpOperations(std::string_view body, kv::v1::TransactRequest* request) {
  for (uint64_t number = 1; !body.empty(); ++number) {
    const std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(line.size() + 1, body.size()));
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) {
      continue;
    }
    auto operation = ParseOperationLine(line);
    if (request->operations_size() == kTransactionOperationsMax) {
      operation = absl::InvalidArgumentError(
          fmt::format("a transaction has at most {} operations", kTransactionOperationsMax));
    } else if (operation.ok() && operation->keyspace().empty()) {
      operation = absl::InvalidArgumentError(R"("keyspace" is missing)");
    }
    if (!operation.ok()) {
      constexpr size_t kShownMax = 300;  // it may quote the line
      return InvalidField(
          "body", fmt::format("line {}: {:.{}}", number, std::string(operation.status().message()),
                              kShownMax));
    }
    if (request->operations().empty()) {  // for the log
      request->mutable_header()->set_keyspace(operation->keyspace());
    }
    *request->add_operations() = *std::move(operation);
  }
  return absl::OkStatus();
}

std::string HttpTransactLines(const kv::v1::TransactRequest& request,
                              const kv::v1::BatchResponse& response) {
  std::string lines;
  for (int i = 0; i < response.results_size(); ++i) {
    const kv::v1::BatchOperation& operation = request.operations(i);
    const kv::v1::BatchResult& result = response.results(i);
    lines += fmt::format(R"({{"op":"{}","keyspace":)", OpName(operation.kind_case()));
    AppendJsonString(operation.keyspace(), &lines);
    lines += ',';
    AppendJsonBytes("key", KeyOf(operation), &lines);
    if (operation.has_get() && result.code() == 0) {
      lines += ',';
      AppendJsonBytes("value", result.value(), &lines);
    } else if (operation.has_get()) {
      lines += R"(,"value":null)";
    } else if (operation.has_increment()) {
      lines += fmt::format(R"(,"value":{})", result.number());
    } else if (operation.has_delete_()) {
      lines += fmt::format(R"(,"existed":{})", result.existed());
    }
    if (result.ttl_ms() != 0) {
      lines += fmt::format(R"(,"ttl_ms":{})", result.ttl_ms());
    }
    if (!result.version().empty()) {
      lines += fmt::format(R"(,"version":"{}")", ToHex(result.version()));
    }
    lines += "}\n";
  }
  return lines;
}

}  // namespace quorate
