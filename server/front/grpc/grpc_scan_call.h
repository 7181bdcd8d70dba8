#ifndef SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_
#define SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_

#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <memory>
#include <optional>

#include "server/front/grpc/grpc_call.h"

namespace quorate {

// Its metrics count each page as a request.
using GrpcScanMethod = GrpcUnaryMethod<kv::v1::ScanRequest, kv::v1::ScanResponse>;

// Streams the pages of a KeyValue.Scan. It requests a page only once the previous one is sent, so a
// slow reader slows only its own scan and holds one page. Each page stays charged to admission
// control until the next, probably of similar size, replaces it. A page that exceeds the limit for
// all scans ends its scan with QUEUE_FULL.
//
// A disconnect ends the scan and cancels pending reads (CallContext::given_up). A client that stops
// reading is cancelled (PendingWrites).
//
// It owns itself, like GrpcUnaryCall.
class GrpcScanCall final : public GrpcIncomingCall, public PendingWrites::Write {
 public:
  static void Accept(const GrpcScanMethod* method, const GrpcCallEnvironment& environment);

  void CutOff() override { CancelUnread(server_context_); }

 private:
  class Page;
  class EndOfCall;

  GrpcScanCall(const GrpcScanMethod* method, const GrpcCallEnvironment& environment);
  void End();

  void Abandon() override;
  void AcceptNext() override { Accept(method_, environment_); }
  void ReadRequest() override { stream_.Read(&request_, this); }
  void Serve() override;
  void Refuse(const absl::Status& status) override { Send(status); }
  void OnWritten(bool ok) override;

  void AskForPage();
  // It runs on any thread. Afterwards the call may have been deleted.
  void Send(const absl::StatusOr<kv::v1::ScanResponse>& page);

  const GrpcScanMethod* const method_;
  const GrpcCallEnvironment environment_;
  kv::v1::ScanRequest request_;  // for the next page
  grpc::ServerAsyncReaderWriter<kv::v1::ScanResponse, kv::v1::ScanRequest> stream_;
  // Set when the call is over for its client.
  const std::shared_ptr<std::atomic<bool>> given_up_ = std::make_shared<std::atomic<bool>>(false);
  EndOfCall* const end_of_call_;           // owns itself once the call has arrived
  bool finished_ = false;                  // Finish was called
  std::optional<AdmissionTicket> ticket_;  // of the last page
  // The deadline of the whole scan. Without one, each page has the default timeout.
  std::optional<MonotonicTime> deadline_;
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_SCAN_CALL_H_
