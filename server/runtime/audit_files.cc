#include "server/runtime/audit_files.h"

#include <fmt/format.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <system_error>
#include <utility>

#include "common/directory_sync.h"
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

// A folder that cannot be read or synced at all is no failure of the disk.
int ErrorOfFolderSync(const std::string& path) {
  const int error = SyncDirectory(path);
  return error == EACCES || error == EROFS ? 0 : error;
}

}  // namespace

struct AuditFiles::Waiter {
  Task then;
  std::atomic<bool> is_settled{false};
};

struct AuditFiles::File {
  File(const std::string& path, const AuditFileOptions& options)
      : sink(path, options.file_bytes_max, options.old_files_max, /*rotate_on_open=*/false,
             Handlers()) {
    sink.set_pattern("%v");
    if (EndsWithinALine(path)) {
      sink.log(spdlog::details::log_msg("", spdlog::level::info, ""));
    }
  }

  spdlog::file_event_handlers Handlers() {
    spdlog::file_event_handlers handlers;
    handlers.after_open = [this](const std::string& /*path*/, std::FILE* opened) {
      descriptor = fileno(opened);
      is_name_synced = false;
    };
    return handlers;
  }

  // Call it after a flush. A new file also needs its name on the disk, and that of its folder.
  absl::Status Sync(const std::string& folder) {
    // EINVAL: the name leads to a pipe or a terminal.
    int error = fdatasync(descriptor) == 0 || errno == EINVAL ? 0 : errno;
    if (error == 0 && !std::exchange(is_name_synced, true)) {
      error = ErrorOfFolderSync(folder);
      error = error != 0 ? error : ErrorOfFolderSync(folder + "/..");
    }
    return error == 0 ? absl::OkStatus()
                      : absl::UnavailableError(
                            fmt::format("the audit log cannot be synced in {}: {}", folder,
                                        std::generic_category().message(error)));
  }

  // The sink sets these two whenever it opens or rotates the file, so they are declared before it.
  int descriptor = -1;
  bool is_name_synced = false;
  spdlog::sinks::rotating_file_sink_st sink;
};

AuditFiles::AuditFiles(AuditFileOptions options, const Parts& parts)
    : options_(std::move(options)),
      parts_(parts),
      lost_(parts.metrics->GetCounter(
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

void AuditFiles::Append(AuditKind kind, std::string line, Task then) {
  std::shared_ptr<Waiter> waiter;
  TimerId timer = 0;
  if (then != nullptr) {
    waiter = std::make_shared<Waiter>();
    waiter->then = std::move(then);
    timer = parts_.timers->PostAt(parts_.clock->Now() + options_.sync_wait_max,
                                  [this, waiter] { Settle(waiter.get(), /*is_kept=*/false); });
  }
  auto finish = [this, waiter, timer](bool is_kept) {
    Settle(waiter.get(), is_kept);
    if (timer != 0) {
      parts_.timers->Cancel(timer);
    }
  };
  const auto index = static_cast<size_t>(kind);
  const size_t bytes = line.size();
  std::atomic<size_t>& waiting = waiting_bytes_.at(index);
  // One line is always accepted, whatever its size: a batch's line may have megabytes.
  const bool taken = waiting.fetch_add(bytes) < options_.waiting_bytes_max &&
                     parts_.writer->Post([this, index, &waiting, finish, syncs = waiter != nullptr,
                                          line = std::move(line)] {
                       waiting.fetch_sub(line.size());
                       finish(Write(index, line, syncs));
                     });
  if (!taken) {
    waiting.fetch_sub(bytes);
    finish(/*is_kept=*/false);
  }
}

void AuditFiles::Settle(Waiter* waiter, bool is_kept) {
  if (waiter != nullptr && waiter->is_settled.exchange(true)) {
    return;
  }
  if (!is_kept) {
    lost_.Add();
  }
  if (waiter != nullptr) {
    std::exchange(waiter->then, nullptr)();
  }
}

bool AuditFiles::Write(size_t kind, const std::string& line, bool syncs) {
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
      status = syncs ? file->Sync(options_.folder) : status;
    }
  } catch (const spdlog::spdlog_ex& error) {
    status = absl::UnavailableError(error.what());
  }
  if (!status.ok()) {
    file = nullptr;
  }
  if (!std::exchange(failing_, !status.ok()) && failing_) {
    LogError("audit/not_written", {{"cause", std::string(status.message())}});
  }
  return status.ok();
}

}  // namespace quorate
