// Formats --receipt, which says how a request was served.
#ifndef TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
#define TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_

#include <string>

#include "quorate/result.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// Returns one line without a newline.
[[nodiscard]] std::string ReceiptText(const client::Receipt& receipt, int attempts);
[[nodiscard]] Json ReceiptJson(const client::Receipt& receipt);
// Prints ReceiptText on standard error.
void PrintReceipt(const client::Receipt& receipt, int attempts);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
