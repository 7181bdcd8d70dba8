#ifndef TOOLS_KVCTL_OUTPUT_ENTRY_PRINTER_H_
#define TOOLS_KVCTL_OUTPUT_ENTRY_PRINTER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {

// Encodes each sibling as SetBytes does.
Json SiblingsJson(const std::vector<std::string>& siblings, bool base64);
// Returns 0 for a key that never expires.
int64_t MillisecondsLeft(Ttl left);
// Encodes bytes for a table cell in the chosen format.
std::string BytesCell(const Context& context, const std::string& bytes);
// Like BytesCell, but distinct keys always print differently.
std::string KeyCell(const Context& context, const std::string& key);

// Streams keys and values, one per line, for scan and for a get of several keys.
class EntryPrinter {
 public:
  EntryPrinter(Context& context, bool keys_only, bool show_ttl)
      : context_(context), keys_only_(keys_only), show_ttl_(show_ttl) {}

  void Print(const client::ScanEntry& entry);

 private:
  void PrintJson(const client::ScanEntry& entry);

  Context& context_;
  const bool keys_only_;
  const bool show_ttl_;
  bool first_ = true;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_ENTRY_PRINTER_H_
