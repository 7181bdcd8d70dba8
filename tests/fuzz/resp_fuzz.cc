// The Redis port's parser and session, with real commands behind them. However the input is cut and
// whichever request fails, each command gets one reply, the session ends, and its bytes are freed.
#include <string>

#include "raft/check.h"
#include "server/front/resp/test_session.h"
#include "tests/fuzz/fuzz_input.h"

namespace quorate::resp {
namespace {

void TrySession(fuzz::FuzzInput input) {
  TestSession test;
  test.records.environment.value_bytes_max = 4096;
  const size_t piece_bytes = input.TakeByte() + size_t{1};
  test.answered_max = input.TakeByte() + 1;
  const size_t failing = input.TakeByte();
  const uint8_t kind = input.TakeByte();
  test.fault = [&](const auto&) {
    const auto reason = static_cast<kv::v1::Reason>(kind / 2 % kv::v1::Reason_MAX + 1);
    const auto outcome = kind % 2 == 0 ? kv::v1::OUTCOME_NOT_DONE : kv::v1::OUTCOME_UNKNOWN;
    return test.requests.size() == failing ? MakeError(reason, outcome, "fault") : absl::OkStatus();
  };
  std::string output;
  while (!input.empty()) {
    test.session->Receive(input.TakeBytes(piece_bytes));
    output += test.Ask(input.TakeBytes(piece_bytes));
  }
  test.session->EndInput();
  QUORATE_CHECK(test.session->finished());

  uint64_t replies = 0;
  for (std::string_view rest = output; !rest.empty();) {
    const std::string_view reply = TakeReply(&rest);
    QUORATE_CHECK(reply.ends_with("\r\n"));
    const bool is_parsers = reply.starts_with("-ERR Protocol error") ||
                            (reply.starts_with('-') && reply.ends_with("for each argument\r\n"));
    replies += is_parsers ? 0 : 1;
  }
  const Port::Metrics& metrics = test.port.metrics();
  // SUBSCRIBE and UNSUBSCRIBE answer once for each channel.
  QUORATE_CHECK(output.find("subscribe") == std::string::npos
                    ? replies == metrics.commands.value()
                    : replies >= metrics.commands.value());
  test.session = nullptr;
  QUORATE_CHECK(metrics.input_bytes.value() == 0 && metrics.output_bytes.value() == 0);
}

}  // namespace
}  // namespace quorate::resp

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  quorate::resp::TrySession({data, size});
  return 0;
}
