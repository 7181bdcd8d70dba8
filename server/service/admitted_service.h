#ifndef SERVER_SERVICE_ADMITTED_SERVICE_H_
#define SERVER_SERVICE_ADMITTED_SERVICE_H_

#include "server/entry/admission_window.h"
#include "server/entry/services.h"
#include "server/service/service_context.h"

namespace quorate {

// Passes requests to another service as the AdmissionWindow lets them in. The node owns it, and the
// pointers outlive it. Thread-safe.
class AdmittedService final : public KeyValueService {
 public:
  AdmittedService(const ServiceContext* context, AdmissionWindow* window, KeyValueService* inner,
                  bool forwarded)
      : context_(context), window_(window), inner_(inner), forwarded_(forwarded) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  template <class Request, class Response>
  void Admit(const CallContext& call, const Request& request, Reply<Response> reply);
  template <class Request, class Response>
  void Start(absl::StatusOr<AdmissionWindow::Slot> slot, const CallContext& call,
             const Request& request, Reply<Response> reply);

  const ServiceContext* const context_;
  AdmissionWindow* const window_;
  KeyValueService* const inner_;
  const bool forwarded_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMITTED_SERVICE_H_
