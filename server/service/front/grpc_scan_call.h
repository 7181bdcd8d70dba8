// KeyValue.Scan: a server stream made of pages.
#ifndef SERVER_SERVICE_FRONT_GRPC_SCAN_CALL_H_
#define SERVER_SERVICE_FRONT_GRPC_SCAN_CALL_H_

#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "server/service/front/grpc_call.h"

namespace quorate {

// See GrpcUnaryMethod. Its metrics count each page as a request.
struct GrpcScanMethod : GrpcMethod {
  std::function<void(const CallContext&, const kv::v1::ScanRequest&, Reply<kv::v1::ScanResponse>)>
      serve_page;
};

// Asks for a page, writes it, and asks for the next one only when the network has taken it: a slow
// reader slows its own scan and holds one page of memory. The admission knows how much that is:
// each page is charged as it is, until the next one, which is likely as large and has that room. A
// page that the bound on all scans has no room for ends its scan as QUEUE_FULL. A client that went
// away fails the write, which ends the scan; one that does not take a page for too long is cut off
// (PendingWrites).
//
// A client that goes away while a page is made is noticed too: what is still to be read for it is
// not (CallContext::given_up).
//
// Owns itself, as GrpcUnaryCall. A step is over when both the service has returned and the network
// has taken the page; steps never overlap.
class GrpcScanCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  static void Accept(const GrpcScanMethod* method, const GrpcCallEnvironment& environment);

  void CutOff() override { BreakOffUnread(server_context_); }

  // For GrpcReplyOnce. Any thread.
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
  // The scan holds a page of so many bytes instead of what was charged so far. An error: the bound
  // has no room for them, and it holds none.
  [[nodiscard]] absl::Status Charge(size_t page_bytes);
  void Observe(const absl::Status& status);
  // Called by both holders of a step. True for the one that is to ask for the next page; after
  // false the call may be gone.
  bool EndOfStep();

  const GrpcScanMethod* const method_;
  const GrpcCallEnvironment environment_;
  kv::v1::ScanRequest request_;
  grpc::ServerAsyncReaderWriter<kv::v1::ScanResponse, kv::v1::ScanRequest> stream_;
  RequestObservation observation_;  // of the present page
  // Set when the call is over for its client.
  const std::shared_ptr<std::atomic<bool>> given_up_ = std::make_shared<std::atomic<bool>>(false);
  EndOfCall* const end_of_call_;  // owns itself once the call has come
  bool admitted_ = false;
  bool finished_ = false;  // the stream's end has been given to gRPC
  bool client_is_gone_ = false;
  // What is charged: of the request, and of the last page or of the first one to be expected.
  size_t request_bytes_ = 0;
  size_t page_bytes_ = 0;
  // Of the whole scan; without one each page has kPageTimeout.
  std::optional<MonotonicTime> deadline_;
  // Where the next page starts; set by Reply for the next step.
  std::string next_page_token_;
  uint64_t next_limit_ = 0;
  std::atomic<int> holders_{0};
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_GRPC_SCAN_CALL_H_
