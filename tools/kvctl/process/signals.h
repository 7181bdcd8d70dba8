// Signals as something to wait for, beside a file descriptor.
#ifndef TOOLS_KVCTL_PROCESS_SIGNALS_H_
#define TOOLS_KVCTL_PROCESS_SIGNALS_H_

#include <poll.h>

#include <chrono>
#include <initializer_list>
#include <optional>

namespace quorate::kvctl {

struct CaughtSignal {
  int number = 0;
  // Ctrl-C and the like, which the terminal has sent to kvctl's children as well.
  bool typed = false;
};

// From now on these signals do not end the process, but are kept for NextSignal. Those that it was
// started to ignore (nohup) stay ignored. A closed pipe becomes an error of the write. Once, on the
// main thread. False: there are no file descriptors left.
[[nodiscard]] bool CatchSignals(std::initializer_list<int> numbers);

// Waits until a signal comes, a child ends, `also` is ready, WakeSignalWait is called or `time` has
// passed. Unset: it was no signal. Main thread only.
std::optional<CaughtSignal> NextSignal(std::chrono::milliseconds time, pollfd* also = nullptr);

// Any thread; never blocks.
void WakeSignalWait();

// Ends the process as the signal would have, so that a shell ends a loop around it too.
[[noreturn]] void EndBySignal(int number);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_SIGNALS_H_
