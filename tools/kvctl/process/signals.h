// Lets the main thread wait for signals and a file descriptor together.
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

// Queues these signals for NextSignal instead of ending the process. Those ignored at startup
// (nohup) stay ignored, and a closed pipe becomes a write error. Call it once, on the main thread.
// Returns false if no file descriptors are left.
[[nodiscard]] bool CatchSignals(std::initializer_list<int> numbers);

// Waits until a signal arrives, a child exits, `also` is ready, WakeSignalWait is called or `time`
// has passed. Returns the signal, if any. Main thread only.
std::optional<CaughtSignal> NextSignal(std::chrono::milliseconds time, pollfd* also = nullptr);

// Any thread; never blocks.
void WakeSignalWait();

// Ends the process as the signal would have, so that a shell ends a loop around it too.
[[noreturn]] void EndBySignal(int number);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_SIGNALS_H_
