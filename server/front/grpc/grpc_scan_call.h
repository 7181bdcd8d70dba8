#ifndef SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_

#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "server/front/grpc/grpc_call.h"

namespace quorate {

// See GrpcUnaryMethod. Its metrics count each page as a request.
struct GrpcScanMethod : GrpcMethod {
  std::function<void(const CallContext&, const kv::v1::ScanRequest&, Reply<kv::v1::ScanResponse>)>
      serve_page;
};

// Streams the pages of a KeyValue.Scan. It requests a page only once the previous one is sent, so a
// slow reader slows only its own scan and holds one page. Each page stays charged to admission
// control until the next, probably of similar size, replaces it. A page that exceeds the limit for
// all scans ends its scan with QUEUE_FULL.
//
// A disconnect ends the scan and cancels pending reads (CallContext::given_up). A client that stops
// reading is cancelled (PendingWrites).
//
// It owns itself, like GrpcUnaryCall. A step ends when the service has returned and the page is
// sent. Steps never overlap.
class GrpcScanCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  static void Accept(const GrpcScanMethod* method, const GrpcCallEnvironment& environment);

  void CutOff() override { CancelUnread(server_context_); }

  // GrpcReplyOnce calls this, on any thread.
  void Reply(absl::StatusOr<kv::v1::ScanResponse> page);
  [[nodiscard]] static bool writes() { return false; }

 private:
  class EndOfCall;

  GrpcScanCall(const GrpcScanMethod* method, const GrpcCallEnvironment& environment);
  ~GrpcScanCall() override;
  void End();

  void Abandon() override;
  void AcceptNext() override { Accept(method_, environment_); }
  void ReadRequest() override { stream_.Read(&request_, this); }
  void Serve() override;
  void Refuse(const absl::Status& status) override;
  void OnWritten(bool ok) override;

  void AskForPages();
  void AskForPage();
  // Replaces the charge for the previous page. If the new page does not fit, none stays charged.
  [[nodiscard]] absl::Status Charge(size_t page_bytes);
  void Observe(const absl::Status& status);
  // Both holders of a step call this. It returns true to the one that must request the next page.
  // After it returns false, the call may have been deleted.
  bool EndOfStep();

  const GrpcScanMethod* const method_;
  const GrpcCallEnvironment environment_;
  kv::v1::ScanRequest request_;
  grpc::ServerAsyncReaderWriter<kv::v1::ScanResponse, kv::v1::ScanRequest> stream_;
  RequestObservation observation_;  // of the present page
  // Set when the call is over for its client.
  const std::shared_ptr<std::atomic<bool>> given_up_ = std::make_shared<std::atomic<bool>>(false);
  EndOfCall* const end_of_call_;  // owns itself once the call has arrived
  bool admitted_ = false;
  bool finished_ = false;  // Finish was called
  bool client_is_gone_ = false;
  // The bytes charged for the request and for the last page (an estimate before the first).
  size_t request_bytes_ = 0;
  size_t page_bytes_ = 0;
  // The deadline of the whole scan. Without one, each page has kPageTimeout.
  std::optional<MonotonicTime> deadline_;
  // Where the next page starts; set by Reply for the next step.
  std::string next_page_token_;
  uint64_t next_limit_ = 0;
  std::atomic<int> holders_{0};
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_
