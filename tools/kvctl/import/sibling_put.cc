#include "tools/kvctl/import/sibling_put.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::kvctl {
namespace {

struct SiblingPuts {
  client::Keyspace keyspace;
  std::string key;
  std::vector<std::string> values;  // still to put; the latest is first
  client::WriteOptions options;
  client::Handler<client::WriteResult> handler;
};

// The library answers a put that is done on its own thread, so this does not recurse.
void PutOldestSibling(const std::shared_ptr<SiblingPuts>& puts) {
  if (puts->values.empty()) {
    puts->handler(client::WriteResult());
    return;
  }
  const std::string value = std::move(puts->values.back());
  puts->values.pop_back();
  puts->keyspace.PutAsync(puts->key, value, puts->options, [puts](client::WriteResult result) {
    result.ok() ? PutOldestSibling(puts) : puts->handler(std::move(result));
  });
}

}  // namespace

void PutWithSiblings(const client::Keyspace& keyspace, const Record& record,
                     const client::WriteOptions& options,
                     client::Handler<client::WriteResult> handler) {
  const auto puts = std::make_shared<SiblingPuts>(
      SiblingPuts{keyspace, record.key, record.siblings, options, std::move(handler)});
  puts->values.insert(puts->values.begin(), record.value);
  puts->options.request_id.reset();  // the read makes a repeat safe
  keyspace.GetAsync(record.key, {.timeout = options.timeout}, [puts](client::GetResult there) {
    if (there.ok()) {
      there.siblings.push_back(std::move(there.value));
    } else if (there.reason != client::Reason::kKeyNotFound &&
               // Writing may be allowed or possible where reading is not.
               there.reason != client::Reason::kNotAuthorised &&
               there.reason != client::Reason::kCannotServe) {
      client::WriteResult failure;
      static_cast<client::Result&>(failure) = std::move(there);
      puts->handler(std::move(failure));
      return;
    }
    for (const std::string& value : there.siblings) {
      std::erase(puts->values, value);
    }
    PutOldestSibling(puts);
  });
}

}  // namespace quorate::kvctl
