#include "server/service/receipt.h"

#include <chrono>
#include <string>
#include <utility>

#include "proto/error_detail.h"

namespace quorate {
namespace {

// `answer`: AnsweringNodes or PageAnswer.
template <class Answer>
void AddNodes(const Answer& answer, kv::v1::ConsistencyReceipt* receipt) {
  for (const NodeId owner : answer.owners) {
    receipt->add_owners(owner.value());
  }
  for (const NodeId stand_in : answer.stand_ins) {
    receipt->add_stand_ins(stand_in.value());
  }
  receipt->set_region(answer.region);
}

// Returns a receipt without any guarantee set.
kv::v1::ConsistencyReceipt ServedBy(NodeId node, kv::v1::ServedBy how) {
  kv::v1::ConsistencyReceipt receipt;
  receipt.set_served_by(how);
  receipt.set_node_id(node.value());
  return receipt;
}

kv::v1::ConsistencyReceipt ServedBy(NodeId node, kv::v1::ServedBy how,
                                    const AnsweringNodes& nodes) {
  kv::v1::ConsistencyReceipt receipt = ServedBy(node, how);
  AddNodes(nodes, &receipt);
  return receipt;
}

}  // namespace

kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, kv::v1::ServedBy served_by) {
  kv::v1::ConsistencyReceipt receipt = ServedBy(node, served_by);
  if (served_by != kv::v1::SERVED_BY_PARTITION_MERGE &&
      served_by != kv::v1::SERVED_BY_QUORUM_READ && served_by != kv::v1::SERVED_BY_REPLICA) {
    receipt.set_linearizable(true);
    receipt.set_age_max_ms(0);
  }
  return receipt;
}

kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, const QuorumRead& read) {
  auto receipt = ServedBy(node, kv::v1::SERVED_BY_QUORUM_READ, read.served_by);
  receipt.set_linearizable(read.linearizable);
  if (read.linearizable || read.up_to_date) {
    receipt.set_age_max_ms(0);
  }
  return receipt;
}

kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, const QuorumWrite& written) {
  auto receipt = ServedBy(node, kv::v1::SERVED_BY_QUORUM_WRITE, written.stored_by);
  receipt.set_linearizable(written.linearizable);
  if (written.linearizable) {
    receipt.set_age_max_ms(0);
  }
  receipt.set_restamped(written.restamped);
  return receipt;
}

kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, kv::v1::ServedBy served_by,
                                     const PageAnswer& page) {
  auto receipt = ReceiptOf(node, served_by);
  // Pages from leaders include every acknowledged write.
  const bool may_be_old =
      served_by == kv::v1::SERVED_BY_REPLICA || served_by == kv::v1::SERVED_BY_QUORUM_READ;
  SetAge(may_be_old ? page.age : Duration::zero(), &receipt);
  AddNodes(page, &receipt);
  return receipt;
}

void SetAge(std::optional<Duration> age, kv::v1::ConsistencyReceipt* receipt) {
  if (age) {
    receipt->set_age_max_ms(
        static_cast<uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(*age).count()));
  }
}

absl::Status WithReceipt(const absl::Status& refused, kv::v1::ConsistencyReceipt receipt) {
  auto detail = DetailOf(refused).value_or(kv::v1::ErrorDetail());
  *detail.mutable_receipt() = std::move(receipt);
  return MakeError(detail, std::string(refused.message()));
}

}  // namespace quorate
