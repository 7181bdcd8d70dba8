#include "client/src/calls/scan_call.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "client/src/calls/call.h"
#include "client/src/convert.h"
#include "common/step_pump.h"

namespace quorate::client {
namespace {

ScanPage PageOf(const OperationResult& ended, kv::v1::ScanResponse response) {
  auto page = ResultOf<ScanPage>(ended);
  if (page.ok()) {
    page.entries.reserve(static_cast<size_t>(response.entries_size()));
    for (auto& entry : *response.mutable_entries()) {
      page.entries.push_back(EntryOf(std::move(entry)));
    }
    page.next_page_token = std::move(*response.mutable_next_page_token());
    page.receipt = ReceiptOf(response.header().receipt());
  }
  return page;
}

// Keeps only the guarantees that hold for both pages.
void Join(const Receipt& passed, Receipt* receipt) {
  const auto unite = [](const std::vector<uint64_t>& nodes, std::vector<uint64_t>* all) {
    std::vector<uint64_t> both;
    std::set_union(nodes.begin(), nodes.end(), all->begin(), all->end(), std::back_inserter(both));
    *all = std::move(both);
  };
  unite(passed.owners, &receipt->owners);
  unite(passed.stand_ins, &receipt->stand_ins);
  receipt->age_max_ms = passed.age_max_ms && receipt->age_max_ms
                            ? std::optional(std::max(*passed.age_max_ms, *receipt->age_max_ms))
                            : std::nullopt;
}

// Owned by the operation under way, of which there is one at a time.
class ScanCall : public std::enable_shared_from_this<ScanCall> {
 public:
  ScanCall(std::shared_ptr<CoreParts> parts, OperationSpec spec, kv::v1::ScanRequest request,
           Handler<ScanPage> handler)
      : parts_(std::move(parts)),
        spec_(std::move(spec)),
        request_(std::move(request)),
        handler_(std::move(handler)) {}

  void Next() {
    StartCall(
        parts_, spec_, request_,
        [self = shared_from_this()](const OperationResult& ended, kv::v1::ScanResponse response) {
          self->OnPage(PageOf(ended, std::move(response)));
        });
  }

 private:
  void OnPage(ScanPage page) {
    const int attempts = page.attempts + (passed_ ? passed_->attempts : 0);
    if (passed_ && page.ok()) {
      Join(passed_->receipt, &page.receipt);
    } else if (passed_) {
      page = *std::move(passed_);
    }
    page.attempts = attempts;
    // The same token again is left to the caller too: a node that gets no further would be asked in
    // a circle until the deadline.
    if (!page.ok() || !page.entries.empty() || page.next_page_token.empty() ||
        page.receipt.served_by != ServedBy::kQuorumRead ||
        page.next_page_token == request_.page_token() || parts_->clock->Now() >= spec_.deadline) {
      handler_(std::move(page));
      return;
    }
    request_.set_page_token(page.next_page_token);
    passed_ = std::move(page);
    StepPump::Run([self = shared_from_this()] { self->Next(); });
  }

  const std::shared_ptr<CoreParts> parts_;
  const OperationSpec spec_;
  kv::v1::ScanRequest request_;
  Handler<ScanPage> handler_;
  std::optional<ScanPage> passed_;  // the last one, empty, with the attempts of all
};

}  // namespace

void StartScan(std::shared_ptr<CoreParts> parts, OperationSpec spec, kv::v1::ScanRequest request,
               Handler<ScanPage> handler) {
  std::make_shared<ScanCall>(std::move(parts), std::move(spec), std::move(request),
                             std::move(handler))
      ->Next();
}

}  // namespace quorate::client
