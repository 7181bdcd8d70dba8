#include "server/front/grpc/grpc_scan_call.h"

#include <utility>

#include "kv/v1/key_value.grpc.pb.h"

namespace quorate {
namespace {

constexpr Duration kPageTimeout = std::chrono::seconds(5);
// An oversized page is allowed while the other scans hold less than this fraction of the limit,
// because one value may exceed the whole limit.
constexpr size_t kAlonePart = 16;

}  // namespace

// gRPC completes this tag when an accepted call ends. That may be in the middle of a page, if the
// client disconnects, or after the GrpcScanCall is deleted.
class GrpcScanCall::EndOfCall final : public GrpcTag {
 public:
  EndOfCall(GrpcWork* work, std::shared_ptr<std::atomic<bool>> given_up)
      : work_(work), given_up_(std::move(given_up)) {
    work_->Begin();
  }

  void Proceed(bool /*ok*/) override {
    given_up_->store(true);
    GrpcWork* const work = work_;
    delete this;
    work->End();
  }

 private:
  GrpcWork* const work_;
  const std::shared_ptr<std::atomic<bool>> given_up_;
};

void GrpcScanCall::Accept(const GrpcScanMethod* method, const GrpcCallEnvironment& environment) {
  auto* call = new GrpcScanCall(method, environment);
  method->Accept(&call->server_context_, &call->stream_, environment.work, call);
}

GrpcScanCall::GrpcScanCall(const GrpcScanMethod* method, const GrpcCallEnvironment& environment)
    : GrpcIncomingCall(method, environment.clock),
      method_(method),
      environment_(environment),
      stream_(&server_context_),
      end_of_call_(new EndOfCall(environment.work, given_up_)) {
  environment_.work->Begin();
  // gRPC requires this before the call is requested.
  server_context_.AsyncNotifyWhenDone(end_of_call_);
}

GrpcScanCall::~GrpcScanCall() {
  if (admitted_) {
    environment_.admission->Leave(RequestKind::kScan, request_bytes_ + page_bytes_);
  }
}

void GrpcScanCall::End() {
  // In this order: when all work has ended the server goes, and the admission with it.
  GrpcWork* const work = environment_.work;
  delete this;
  work->End();
}

void GrpcScanCall::Abandon() {
  end_of_call_->Proceed(false);  // gRPC does not give the tag back
  End();
}

void GrpcScanCall::OnWritten(bool ok) {
  environment_.writes->End(this);
  client_is_gone_ = !ok;
  if (EndOfStep()) {
    AskForPages();
  }
}

void GrpcScanCall::Refuse(const absl::Status& status) {
  holders_.store(1);  // only the network is to come
  finished_ = true;
  environment_.writes->Begin(this);
  stream_.Finish(ToGrpc(status), this);
}

void GrpcScanCall::Serve() {
  Admission& scans = *environment_.admission;
  request_bytes_ = request_.ByteSizeLong();
  page_bytes_ = scans.ExpectedAnswerBytes(RequestKind::kScan);
  const absl::Status admission = scans.Enter(RequestKind::kScan, request_bytes_ + page_bytes_);
  admitted_ = admission.ok();
  if (!admitted_) {
    observation_.Begin(method_->metrics, &request_.header(), environment_.clock->Now());
    Observe(admission);
    Refuse(admission);
    return;
  }
  deadline_ = ExplicitDeadline(server_context_, &request_.header(), environment_.clock->Now());
  AskForPages();
}

void GrpcScanCall::AskForPages() {
  do {
    AskForPage();
  } while (EndOfStep());
}

void GrpcScanCall::AskForPage() {
  // Before the service is asked: it may reply, and the network take the page, before it returns.
  holders_.store(2);
  observation_.Begin(method_->metrics, &request_.header(), environment_.clock->Now());
  CallContext context;
  context.deadline = deadline_.value_or(environment_.clock->Now() + kPageTimeout);
  context.trace_id = request_.header().trace().trace_id();
  context.given_up = given_up_;
  context.caller = caller_;
  method_->serve_page(context, request_, GrpcReplyOnce<GrpcScanCall, kv::v1::ScanResponse>(this));
}

void GrpcScanCall::Observe(const absl::Status& status) {
  observation_.End(status, *environment_.clock, [this] {
    return RequestDescription{.peer = server_context_.peer(), .header = &request_.header()};
  });
}

absl::Status GrpcScanCall::Charge(size_t page_bytes) {
  Admission& scans = *environment_.admission;
  const size_t most = scans.BoundOf(RequestKind::kScan).bytes_max;
  const size_t others = scans.UsageOf(RequestKind::kScan).bytes - request_bytes_ - page_bytes_;
  const bool fits = page_bytes <= page_bytes_ || others < most / kAlonePart ||
                    others + request_bytes_ + page_bytes <= most;
  scans.Answered(RequestKind::kScan, page_bytes_, page_bytes);
  page_bytes_ = page_bytes;
  if (fits) {
    return absl::OkStatus();
  }
  // Produce and count the same error that a new scan would get.
  absl::Status full = scans.Enter(RequestKind::kScan, 0);
  if (full.ok()) {  // another one has just ended
    scans.Leave(RequestKind::kScan, 0);
    return full;
  }
  scans.Answered(RequestKind::kScan, std::exchange(page_bytes_, 0), 0);
  return full;
}

void GrpcScanCall::Reply(absl::StatusOr<kv::v1::ScanResponse> page) {
  if (page.ok()) {
    if (absl::Status room = Charge(page->ByteSizeLong()); !room.ok()) {
      page = std::move(room);
    }
  }
  Observe(page.status());
  environment_.writes->Begin(this);
  if (!page.ok()) {
    finished_ = true;
    stream_.Finish(ToGrpc(page.status()), this);
    return;
  }
  const auto entries = static_cast<uint64_t>(page->entries_size());
  const bool limit_reached = request_.limit() != 0 && entries >= request_.limit();
  if (page->next_page_token().empty() || request_.single_page() || limit_reached) {
    finished_ = true;
    stream_.WriteAndFinish(*page, grpc::WriteOptions(), grpc::Status::OK, this);
    return;
  }
  // The service may still be reading the request: changed only at the end of the step.
  // These are set before the write, whose end another thread may see at once.
  next_page_token_ = page->next_page_token();
  next_limit_ = request_.limit() == 0 ? 0 : request_.limit() - entries;
  stream_.Write(*page, this);
}

bool GrpcScanCall::EndOfStep() {
  if (holders_.fetch_sub(1, std::memory_order_acq_rel) != 1) {
    return false;
  }
  if (finished_) {
    End();
    return false;
  }
  if (client_is_gone_) {
    Refuse(absl::CancelledError());
    return false;
  }
  request_.set_page_token(std::move(next_page_token_));
  request_.set_limit(next_limit_);
  return true;
}

}  // namespace quorate
