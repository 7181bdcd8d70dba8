// --receipt: how an answer was served, for people and for programs. Pure.
#ifndef TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
#define TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_

#include <string>

#include "nlohmann/json.hpp"
#include "quorate/result.h"

namespace quorate::kvctl {

// One line, without its end.
[[nodiscard]] std::string ReceiptText(const client::Receipt& receipt, int attempts);
[[nodiscard]] nlohmann::ordered_json ReceiptJson(const client::Receipt& receipt);
// The text, on standard error.
void PrintReceipt(const client::Receipt& receipt, int attempts);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RECEIPT_TEXT_H_
