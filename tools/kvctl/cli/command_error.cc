#include "tools/kvctl/cli/command_error.h"

#include "absl/strings/cord.h"

namespace quorate::kvctl {
namespace {

constexpr char kReportPayload[] = "quorate/kvctl.ErrorReport";

}  // namespace

absl::Status CommandError(const ErrorReport& report) {
  const Json packed = {{"code", report.code},
                       {"reason", report.reason},
                       {"outcome", report.outcome},
                       {"fields", report.fields},
                       {"notes", report.notes},
                       {"is_of_call", report.is_of_call},
                       {"is_of_cluster", report.is_of_cluster}};
  absl::Status status = absl::UnknownError(report.message);
  const std::string bytes = packed.dump(-1, ' ', false, Json::error_handler_t::replace);
  status.SetPayload(kReportPayload, absl::Cord(bytes));
  return status;
}

absl::Status CommandError(ExitCode code, std::string_view reason, std::string_view message) {
  return CommandError(
      {.code = code, .reason = std::string(reason), .message = std::string(message)});
}

absl::Status UsageError(std::string_view message) {
  return CommandError(kExitUsage, "usage", message);
}

absl::Status ExitWith(int code) {
  return code == kExitDone ? absl::OkStatus() : CommandError({.code = code});
}

absl::Status AsUsage(const absl::Status& status) {
  return status.ok() ? status : UsageError(std::string(status.message()));
}

absl::Status WithNote(const absl::Status& error, const std::string& line) {
  ErrorReport report = ReportOf(error);
  report.notes += line + "\n";
  return CommandError(report);
}

bool IsCommandError(const absl::Status& status) {
  return status.GetPayload(kReportPayload).has_value();
}

ErrorReport ReportOf(const absl::Status& status) {
  if (status.ok()) {
    return {.code = kExitDone};
  }
  ErrorReport report{.reason = "refused", .message = std::string(status.message())};
  if (const auto payload = status.GetPayload(kReportPayload)) {
    const Json packed = Json::parse(std::string(*payload));
    packed["code"].get_to(report.code);
    packed["reason"].get_to(report.reason);
    packed["outcome"].get_to(report.outcome);
    packed["notes"].get_to(report.notes);
    packed["is_of_call"].get_to(report.is_of_call);
    packed["is_of_cluster"].get_to(report.is_of_cluster);
    report.fields = packed["fields"];
  } else if (absl::IsInvalidArgument(status)) {
    report.code = kExitUsage;
    report.reason = "usage";
  }
  return report;
}

}  // namespace quorate::kvctl
