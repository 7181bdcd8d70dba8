#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"

namespace quorate::kvctl {
namespace {

absl::Status RunTouch(Context& context, const DataFlags& flags) {
  return RunWrite(context, flags, [&](const KeyWrite& write) {
    const auto result = write.keyspace.Touch(write.key, write.options);
    return FinishWrite(context, result, {}, flags.receipt);
  });
}

}  // namespace

void AddTouchCommand(Command& root) {
  auto& flags = root.NewFlags<DataFlags>();
  Command& touch = root.Add("touch", "Set a key's ttl, keeping value and version", RunTouch, flags);
  touch.Argument("KEYSPACE", &flags.keyspace);
  touch.Argument("KEY", &flags.key);
  touch.Flag("--ttl TIME|never", &flags.ttl,
             "time to live from now, such as 30m; default: the keyspace's");
  AddConditionFlags(touch, flags);
  AddRetryFlags(touch, flags);
  AddSessionFlag(touch, flags);
  touch.examples = {
      {"kvctl touch sessions anna --ttl 30m", "expire half an hour from now"},
      {"kvctl touch sessions anna --ttl never", "never expire"},
      {"kvctl touch locks report --ttl 10s --if-value anna", "only if the value is still anna"}};
}

}  // namespace quorate::kvctl
