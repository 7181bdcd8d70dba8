#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/receipt_text.h"

namespace quorate::kvctl {
namespace {

absl::Status RunIncrement(Context& context, const DataFlags& flags) {
  return RunWrite(context, flags, [&](const KeyWrite& write) -> absl::Status {
    client::IncrementOptions options;
    options.timeout = write.options.timeout;
    options.request_id = write.options.request_id;
    options.ttl = write.options.ttl;
    options.session = write.options.session;
    const auto result = write.keyspace.Increment(write.key, flags.delta, options);
    if (result.ok() && (context.brief() || context.format() == Format::kRaw)) {
      context.Write(fmt::format("{}\n", result.value));
      if (flags.receipt) {
        PrintReceipt(result.receipt, result.attempts);
      }
      return absl::OkStatus();
    }
    return FinishWrite(context, result, {{"value", result.value}}, flags.receipt);
  });
}

}  // namespace

void AddIncrCommand(Command& root) {
  auto& flags = root.NewFlags<DataFlags>();
  Command& incr =
      root.Add("incr", "Add to a counter; a missing key counts as 0", RunIncrement, flags);
  incr.Argument("KEYSPACE", &flags.keyspace);
  incr.Argument("KEY", &flags.key);
  incr.Flag("--by", &flags.delta, "the amount to add; may be negative").Default("1");
  incr.Flag("--ttl TIME|never", &flags.ttl, "time to live, if this creates the key");
  AddRetryFlags(incr, flags);
  AddSessionFlag(incr, flags);
  incr.examples = {
      {"kvctl incr orders 'visits{anna}'", "add 1 and print the sum"},
      {"kvctl incr orders stock --by -3", "subtract 3"},
      {"kvctl incr limits anna --ttl 1m", "start again a minute after the first increment"}};
}

}  // namespace quorate::kvctl
