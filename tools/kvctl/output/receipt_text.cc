#include "tools/kvctl/output/receipt_text.h"

#include "fmt/format.h"
#include "fmt/ranges.h"

namespace quorate::kvctl {
namespace {

bool IsOfQuorum(const client::Receipt& receipt) {
  return receipt.served_by == client::ServedBy::kQuorumRead ||
         receipt.served_by == client::ServedBy::kQuorumWrite;
}

std::string AgeText(const client::Receipt& receipt) {
  if (receipt.linearizable) {
    return "linearizable";
  }
  if (!receipt.age_max_ms) {
    return "not linearizable, of no known age";
  }
  return *receipt.age_max_ms == 0 ? "not linearizable, but with all that was acknowledged before"
                                  : fmt::format("at most {} ms old", *receipt.age_max_ms);
}

}  // namespace

std::string ReceiptText(const client::Receipt& receipt, int attempts) {
  std::string text = fmt::format("served by {} at node {}, {}", ServedByName(receipt.served_by),
                                 receipt.node_id, AgeText(receipt));
  if (IsOfQuorum(receipt)) {
    text += fmt::format(", owners {}{}", fmt::join(receipt.owners, " "),
                        receipt.region.empty() ? "" : " in " + receipt.region);
  }
  if (!receipt.stand_ins.empty()) {
    text += fmt::format(", stand-ins {}", fmt::join(receipt.stand_ins, " "));
  }
  if (receipt.restamped) {
    text += ", restamped";
  }
  return text + fmt::format(", {} attempt{}", attempts, attempts == 1 ? "" : "s");
}

Json ReceiptJson(const client::Receipt& receipt) {
  Json json = {{"served_by", ServedByName(receipt.served_by)},
               {"node", receipt.node_id},
               {"linearizable", receipt.linearizable},
               {"age_max_ms", nullptr}};
  if (receipt.age_max_ms) {
    json["age_max_ms"] = *receipt.age_max_ms;
  }
  if (IsOfQuorum(receipt)) {
    json["owners"] = receipt.owners;
    json["stand_ins"] = receipt.stand_ins;
    json["restamped"] = receipt.restamped;
  }
  if (!receipt.region.empty()) {
    json["region"] = receipt.region;
  }
  return json;
}

void PrintReceipt(const client::Receipt& receipt, int attempts) {
  fmt::print(stderr, "{}\n", ReceiptText(receipt, attempts));
}

}  // namespace quorate::kvctl
