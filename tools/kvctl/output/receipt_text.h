// Formats --receipt, which says how a request was served.
#ifndef TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
#define TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_

#include <string>

#include "nlohmann/json.hpp"
#include "quorate/result.h"

namespace quorate::kvctl {

// Returns one line without a newline.
[[nodiscard]] std::string ReceiptText(const client::Receipt& receipt, int attempts);
[[nodiscard]] nlohmann::ordered_json ReceiptJson(const client::Receipt& receipt);
// Prints ReceiptText on standard error.
void PrintReceipt(const client::Receipt& receipt, int attempts);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
