#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"

namespace quorate::kvctl {
namespace {

absl::Status RunPut(Context& context, const DataFlags& flags) {
  return RunWrite(context, flags, [&](const KeyWrite& write) {
    const auto result = write.keyspace.Put(write.key, write.value, write.options);
    return FinishWrite(context, result, {}, flags.receipt);
  });
}

}  // namespace

void AddPutCommand(Command& root) {
  auto& flags = root.NewFlags<DataFlags>();
  Command& put = root.Add("put", "Write a value", RunPut, flags);
  put.Argument("KEYSPACE", &flags.keyspace);
  put.Argument("KEY", &flags.key);
  put.Argument("VALUE", &flags.value, "text, @FILE, - for standard input");
  put.Flag("--ttl TIME|never", &flags.ttl,
           "time to live, such as 30m or 7d; default: the keyspace's");
  put.Flag("--if-absent", &flags.if_absent, "only if the key does not exist");
  AddWriteFlags(put, flags);
  AddConsistencyFlags(put, flags);
  put.examples = {
      {"kvctl put orders 'cart{anna}' '2 apples'", "write text"},
      {"kvctl put orders picture @cat.jpg --if-absent", "write a file, unless the key exists"},
      {"kvctl put sessions anna token --ttl 30m", "expire in half an hour"},
      {"kvctl put orders state paid --if-value open", "compare and set; a mismatch exits with 5"},
      {"date | kvctl put orders now -", "write standard input"},
      {"kvctl put orders ff00 cafe --hex", "key and value in hexadecimal"}};
}

}  // namespace quorate::kvctl
