// Keys with their values, a line each, as scan and get of many keys print them.
#ifndef TOOLS_KVCTL_OUTPUT_ENTRY_PRINTER_H_
#define TOOLS_KVCTL_OUTPUT_ENTRY_PRINTER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "nlohmann/json_fwd.hpp"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {

// In the way that SetBytes has for one value.
nlohmann::ordered_json SiblingsJson(const std::vector<std::string>& siblings, bool base64);
// 0: it does not expire.
int64_t MillisecondsLeft(Ttl left);
// Encodes bytes for a table cell in the chosen format.
std::string BytesCell(const Context& context, const std::string& bytes);
// For a cell of a table in the context's format: no two keys look alike.
std::string KeyCell(const Context& context, const std::string& key);

// Prints entries as they come: pages may be many.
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
