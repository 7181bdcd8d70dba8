#include "server/runtime/audit_files.h"

#include <fmt/format.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <system_error>
#include <utility>

#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr std::array<const char*, 3> kAuditFileNames = {"admin", "refused", "data"};

// A full disk or a power loss can leave a partial last line.
bool EndsWithinALine(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  char last = '\n';
  return file.seekg(-1, std::ios::end).get(last) && last != '\n';
}

}  // namespace

struct AuditFiles::File {
  File(const std::string& path, const AuditFileOptions& options)
      : sink(path, options.file_bytes_max, options.old_files_max) {
    sink.set_pattern("%v");
    if (EndsWithinALine(path)) {
      sink.log(spdlog::details::log_msg("", spdlog::level::info, ""));
    }
  }
  spdlog::sinks::rotating_file_sink_st sink;
};

AuditFiles::AuditFiles(AuditFileOptions options, Executor* writer, MetricsRegistry* metrics)
    : options_(std::move(options)),
      writer_(writer),
      lost_(metrics->GetCounter(
          {.name = "quorate_audit_lines_lost_total",
           .help = "Audit log lines dropped because the disk failed or was too slow."})) {}

AuditFiles::~AuditFiles() = default;

absl::Status AuditFiles::Prepare() const {
  const char* const folder = options_.folder.c_str();
  // With "/." a file of that name is refused too.
  if ((mkdir(folder, 0700) != 0 && errno != EEXIST) ||
      access((options_.folder + "/.").c_str(), W_OK | X_OK) != 0) {
    return absl::UnavailableError(fmt::format("the audit log cannot be written in {}: {}", folder,
                                              std::generic_category().message(errno)));
  }
  return absl::OkStatus();
}

void AuditFiles::Append(AuditKind kind, std::string line) {
  const auto index = static_cast<size_t>(kind);
  const size_t bytes = line.size();
  std::atomic<size_t>& waiting = waiting_bytes_.at(index);
  // One line is always accepted, whatever its size: a batch's line may have megabytes.
  const bool taken = waiting.fetch_add(bytes) < options_.waiting_bytes_max &&
                     writer_->Post([this, index, &waiting, line = std::move(line)] {
                       waiting.fetch_sub(line.size());
                       Write(index, line);
                     });
  if (!taken) {
    waiting.fetch_sub(bytes);
    lost_.Add();
  }
}

void AuditFiles::Write(size_t kind, const std::string& line) {
  std::unique_ptr<File>& file = files_.at(kind);
  absl::Status status = file == nullptr ? Prepare() : absl::OkStatus();
  try {
    if (status.ok() && file == nullptr) {
      file = std::make_unique<File>(
          fmt::format("{}/{}.jsonl", options_.folder, kAuditFileNames.at(kind)), options_);
    }
    if (status.ok()) {
      file->sink.log(spdlog::details::log_msg("", spdlog::level::info, line));
      file->sink.flush();
    }
  } catch (const spdlog::spdlog_ex& error) {
    status = absl::UnavailableError(error.what());
    file = nullptr;
  }
  if (!status.ok()) {
    lost_.Add();
  }
  if (!std::exchange(failing_, !status.ok()) && failing_) {
    LogError("audit/not_written", {{"cause", std::string(status.message())}});
  }
}

}  // namespace quorate
