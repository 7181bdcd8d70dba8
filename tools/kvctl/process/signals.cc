#include "tools/kvctl/process/signals.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>

namespace quorate::kvctl {
namespace {

// A handler runs on any thread, and may do little but write to a pipe: a byte for each signal.
std::atomic<int> signals_read{-1};
std::atomic<int> signals_written{-1};
constexpr int kTypedBit = 0x80;

void WriteSignalByte(int value) {
  const int error = errno;
  const auto byte = static_cast<unsigned char>(value);
  [[maybe_unused]] const ssize_t written = write(signals_written.load(), &byte, 1);
  errno = error;
}

void KeepSignal(int number, siginfo_t* info, void* /*context*/) {
  if (number == SIGCHLD || number == SIGPIPE) {
    WriteSignalByte(0);
    return;
  }
  const bool typed = (number == SIGINT || number == SIGQUIT) && info->si_code == SI_KERNEL;
  WriteSignalByte(typed ? number | kTypedBit : number);
}

}  // namespace

bool CatchSignals(std::initializer_list<int> numbers) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
    return false;
  }
  signals_read = ends[0];
  signals_written = ends[1];
  struct sigaction keep = {};
  keep.sa_sigaction = KeepSignal;
  keep.sa_flags = SA_SIGINFO | SA_RESTART | SA_NOCLDSTOP;
  sigemptyset(&keep.sa_mask);
  // Caught and not ignored, which children would inherit.
  sigaction(SIGPIPE, &keep, nullptr);
  sigaction(SIGCHLD, &keep, nullptr);
  for (const int number : numbers) {
    struct sigaction before = {};
    sigaction(number, nullptr, &before);
    if (before.sa_handler != SIG_IGN) {
      sigaction(number, &keep, nullptr);
    }
  }
  return true;
}

std::optional<CaughtSignal> NextSignal(std::chrono::milliseconds time, pollfd* also) {
  pollfd both[2] = {{signals_read.load(), POLLIN, 0}, {-1, 0, 0}};
  if (also != nullptr) {
    both[1] = {also->fd, also->events, 0};
  }
  poll(both, 2, static_cast<int>(time.count()));
  if (also != nullptr) {
    also->revents = both[1].revents;
  }
  unsigned char byte = 0;
  while (read(signals_read.load(), &byte, 1) == 1) {
    if (byte != 0) {
      return CaughtSignal{.number = byte & ~kTypedBit, .typed = (byte & kTypedBit) != 0};
    }
  }
  return std::nullopt;
}

void WakeSignalWait() { WriteSignalByte(0); }

void EndBySignal(int number) {
  std::signal(number, SIG_DFL);
  std::raise(number);
  _exit(128 + number);
}

}  // namespace quorate::kvctl
