#include "tools/kvctl/cli/context.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <utility>

#include "client/src/client_core.h"
#include "client/src/wait.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/retry_notice.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// Names from the outside may hold any bytes; a report must not fail over them.
std::string Dump(const Json& json, int indent) {
  return json.dump(indent, ' ', false, Json::error_handler_t::replace);
}

// Advice to append to the error that the keyspace `typed` does not exist.
std::string OtherKeyspaces(std::string_view typed, client::Client* client) {
  client::HiddenKinds hidden;
  const auto state = client::Wait<client::ClusterStateResult>([&](auto done) {
    client::ClientCore::Of(*client).GetWholeState({.timeout = std::chrono::milliseconds(300)},
                                                  &hidden, std::move(done));
  });
  std::vector<std::string> names;
  for (const client::KeyspaceInfo& keyspace : state.state.keyspaces) {
    if (!hidden.contains(keyspace.name)) {
      names.push_back(keyspace.name);
    }
  }
  if (!state.ok() || typed.empty() || std::ranges::contains(names, typed)) {
    return "";
  }
  for (const auto& [name, kind] : hidden) {
    if (RealName(name) == typed && kind == KeyspaceKind::kDropped) {
      return fmt::format(
          "; it was dropped, and while it is kept kvctl keyspace undrop {} brings it back", typed);
    }
    if (RealName(name) == typed && kind == KeyspaceKind::kRestoring) {
      return "; its restore is not finished, see kvctl tasks";
    }
  }
  if (const std::string nearest = NearestWord(typed, names); !nearest.empty()) {
    return fmt::format("; did you mean {}?", nearest);
  }
  return names.empty() ? "; create one with kvctl keyspace create NAME"
                       : "; the cluster has " + FirstOf(names, 5, names.size());
}

// A pipe gets one line.
std::string ForStandardError(const std::string& text) {
  return WithoutControls(isatty(STDERR_FILENO) != 0 ? Wrapped(text) : text + "\n");
}

void AddReceipt(bool wanted, const client::Receipt& receipt, int attempts, ErrorReport* report) {
  if (wanted && receipt.served_by != client::ServedBy::kUnspecified) {
    report->fields["receipt"] = ReceiptJson(receipt);
    report->fields["attempts"] = attempts;
    report->notes += ReceiptText(receipt, attempts) + "\n";
  }
}

// Adds the key's state when a condition failed, as far as the node reported it.
void AddCurrentState(const client::WriteResult& result, Encoding encoding, ErrorReport* report) {
  if (const auto& version = result.current_version) {
    report->fields["current_version"] = version->ToHex();
    report->notes += fmt::format("the key has version {}\n", version->ToHex());
  }
  if (const auto& value = result.current_value) {
    SetBytes(report->fields, "current_value", *value, encoding == Encoding::kBase64);
    report->notes += fmt::format("its value{}{}\n", value->empty() ? " is empty" : ": ",
                                 Printable(Encode(*value, encoding)));
  }
}

}  // namespace

Context::Context(GlobalOptions options)
    : options_(std::move(options)), is_terminal_(isatty(STDOUT_FILENO) != 0) {
  if (options_.format == Format::kAuto) {
    brief_ = is_terminal_;
    options_.format = brief_ ? Format::kTable : Format::kPlain;
  }
}

bool Context::json() const { return format() == Format::kJson || format() == Format::kJsonl; }

bool Context::colour() const {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string_view(value == nullptr ? "" : value);
  };
  return is_terminal_ && variable("NO_COLOR").empty() && variable("TERM") != "dumb";
}

client::AdminOptions Context::admin_options(bool dry_run) const {
  return {.timeout = options_.timeout, .dry_run = dry_run};
}

absl::StatusOr<client::Client*> Context::Connect(Use use) {
  if (client_ == nullptr) {
    const auto say = [this](std::string_view text) { Notify("waiting", text); };
    auto client = client::Client::Connect(
        {.endpoints = options_.endpoints,
         .on_breach = [json = json()](const client::Breach& found) { PrintBreach(json, found); },
         .short_lived = use == Use::kOneRead,
         .default_timeout = options_.timeout,
         .on_retry = json() || use == Use::kOwnWaits ? nullptr : RetryNotice(say),
         .region = options_.region},
        options_.credentials);
    ASSIGN_OR_RETURN(client_, AsUsage(std::move(client)));
  }
  return client_.get();
}

void Context::Print(const Table& table, const Json& json, std::string_view list) {
  switch (format()) {
    case Format::kAuto:
    case Format::kTable:
      WriteRaw(table.Aligned(colour()));
      return;
    case Format::kPlain:
      Write(table.Tabbed(/*head=*/true));
      return;
    case Format::kRaw:
      Write(table.Tabbed(/*head=*/false));
      return;
    case Format::kCsv:
      PrintCsv(table, /*head=*/true);
      return;
    case Format::kJson:
      Write(Dump(json, 2) + "\n");
      return;
    case Format::kJsonl:
      break;
  }
  if (list.empty()) {
    Write(Dump(json, -1) + "\n");
    return;
  }
  for (const auto& row : json[std::string(list)]) {
    Write(Dump(row, -1) + "\n");
  }
}

void Context::PrintRows(const RowList& rows, const std::string& list) {
  Print(rows.table(), {{list, rows.json()}}, list);
}

void Context::PrintRow(std::vector<std::string> columns, const std::vector<RowField>& fields) {
  RowList rows(std::move(columns));
  rows.Add(fields);
  Print(rows.table(), rows.json().front());
}

std::string Context::SizeCell(uint64_t bytes) const {
  return is_for_people() ? BytesText(bytes) : fmt::to_string(bytes);
}

void Context::PrintCsv(Table table, bool head) {
  if (!options_.raw_csv && table.GuardFormulas() && !std::exchange(has_guarded_cells_, true)) {
    Remark(
        "kvctl: an apostrophe stands before each cell that a spreadsheet would run as a formula; "
        "--raw-csv prints the bytes as they are");
  }
  Write(table.Csv(head));
}

void Context::Write(std::string_view bytes) {
  is_terminal_ ? WriteRaw(WithoutControls(bytes)) : WriteRaw(bytes);
}

void Context::WriteRaw(std::string_view bytes) {
  std::fwrite(bytes.data(), 1, bytes.size(), stdout);
}

void Context::WriteLine(const Json& json) { Write(Dump(json, -1) + "\n"); }

void Context::Remark(std::string_view text) {
  if (format() == Format::kTable) {
    Write(Wrapped(text));
  } else if (!json()) {
    fmt::print(stderr, "{}", WithoutControls(Wrapped(text)));
  }
}

void Context::Notify(std::string_view state, std::string_view message) const {
  const Json notice = {{"command", command()}, {"state", state}, {"message", message}};
  const std::string line = json()
                               ? WithoutControls(Dump({{"notice", notice}}, -1)) + "\n"
                               : ForStandardError(fmt::format("kvctl {}: {}", command(), message));
  // Not fmt::print, which throws where nobody reads any more.
  std::fwrite(line.data(), 1, line.size(), stderr);
}

void Context::Warn(std::string_view message) const {
  if (!json()) {
    Notify("", message);
  }
}

ErrorReport Context::DescribeFailure(const client::Result& result) {
  std::string message(result.status.message());
  if (result.reason == client::Reason::kKeyspaceNotFound && client_ != nullptr && !json()) {
    message += OtherKeyspaces(options_.keyspace_argument, client_.get());
  }
  // The message begins with the name of the API's field, which here is an argument.
  if (const auto detail = DetailOf(result.status);
      detail && detail->field() == "node_id" && !json()) {
    message.erase(0, message.find(' ') + 1);
  }
  return {.code = ExitCodeOf(result),
          .reason = std::string(ReasonName(result.reason)),
          .outcome = std::string(OutcomeName(result.outcome)),
          .message = std::move(message),
          .is_of_call = true};
}

void Context::NoteApplied(std::string what) { applied_ = std::move(what); }

int Context::Report(const absl::Status& status) {
  ErrorReport report = ReportOf(status);
  if (!applied_.empty()) {
    if (report.code == kExitUnreachable || report.code == kExitNotAuthorised ||
        report.code == kExitCannotServe) {
      report.code = kExitUnknown;
      report.outcome = OutcomeName(client::Outcome::kUnknown);
    }
    // That the change was cancelled, or its keyspace dropped, is the whole story.
    if (report.code == kExitUnknown || (report.is_of_call && report.code != kExitNotFound)) {
      report.message = fmt::format("{}; {}", WithoutDenial(report.message), applied_);
    }
  }
  if (!report.reason.empty()) {
    PrintError(json(), command(), report);
  }
  return report.code;
}

absl::Status Context::Check(const client::Result& result) {
  return result.ok() ? absl::OkStatus() : CommandError(DescribeFailure(result));
}

absl::Status Context::Check(const client::GetResult& result, bool receipt) {
  if (result.ok()) {
    return absl::OkStatus();
  }
  ErrorReport report = DescribeFailure(result);
  AddReceipt(receipt, result.receipt, result.attempts, &report);
  return CommandError(report);
}

absl::Status Context::Check(const client::WriteResult& result, bool receipt) {
  if (result.ok()) {
    return absl::OkStatus();
  }
  ErrorReport report = DescribeFailure(result);
  if (result.outcome == client::Outcome::kUnknown && result.request_id) {
    const std::string id = result.request_id->ToString();
    report.fields["request_id"] = id;
    if (result.reason != client::Reason::kRequestIdExpired) {
      report.notes = fmt::format("repeat it safely with: --request-id {}\n", id);
    }
  }
  if (result.reason == client::Reason::kConditionFalse) {
    AddCurrentState(result, options_.encoding, &report);
  }
  AddReceipt(receipt, result.receipt, result.attempts, &report);
  return CommandError(report);
}

std::string WithoutDenial(std::string message) {
  for (const std::string_view denial :
       {"; nothing was applied", "nothing was applied; ", "; nothing was read"}) {
    if (const size_t at = message.find(denial); at != std::string::npos) {
      message.erase(at, denial.size());
    }
  }
  return message;
}

bool Confirm(std::string_view warning, std::string_view expected) {
  if (isatty(STDIN_FILENO) == 0) {
    return false;
  }
  fmt::print(stderr, "{} to go on: ", WithoutControls(warning));
  std::string typed;
  std::getline(std::cin, typed);
  return typed == expected;
}

void PrintBreach(bool as_json, const client::Breach& breach) {
  const auto answer = [](const client::Receipt& receipt) {
    return Json{{"served_by", ServedByName(receipt.served_by)},
                {"node", receipt.node_id},
                {"position", receipt.position ? receipt.position->applied_index : 0}};
  };
  if (as_json) {
    fmt::print(stderr, "{}\n",
               Dump({{"breach",
                      {{"keyspace", breach.keyspace},
                       {"partition", breach.partition},
                       {"earlier", answer(breach.earlier)},
                       {"later", answer(breach.later)},
                       {"count", breach.count},
                       {"message", BreachText(breach)}}}},
                    -1));
    return;
  }
  fmt::print(
      stderr,
      "kvctl: the store broke its promise: {}; keep this line and both nodes' logs, and follow "
      "docs/operating/troubleshooting.md, \"a client says that the store broke its promise\"\n",
      BreachText(breach));
}

void PrintError(bool as_json, std::string_view command, const ErrorReport& report) {
  if (as_json) {
    Json error = {{"command", command},
                  {"exit_code", report.code},
                  {"reason", report.reason},
                  {"outcome", report.outcome},
                  {"message", report.message}};
    error.update(report.fields);
    fmt::print(stderr, "{}\n", WithoutControls(Dump({{"error", error}}, -1)));
    return;
  }
  fmt::print(stderr, "{}",
             ForStandardError(fmt::format("kvctl{}{}: {}", command.empty() ? "" : " ", command,
                                          report.message)));
  if (report.code == kExitUnknown) {
    fmt::print(stderr, "outcome unknown: it may have been applied, or may be applied later\n");
  }
  if (report.code == kExitCannotServe && report.is_of_cluster) {
    fmt::print(stderr, "kvctl status shows what is missing\n");
  }
  fmt::print(stderr, "{}", report.notes);
}

}  // namespace quorate::kvctl
