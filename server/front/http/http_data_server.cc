#include "server/front/http/http_data_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <variant>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/front/http/http_answer.h"
#include "server/front/http/http_exchange.h"
#include "server/front/http/http_request.h"
#include "server/front/http/http_transact.h"
#include "server/front/http/http_watch_call.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

// A body is admitted as it arrives, in steps that double from this size. Bytes that are only
// announced use no memory, and must not take capacity from other requests.
constexpr size_t kFirstBodyBytes = size_t{16} << 10;
constexpr size_t kThreadsForOneScan = 4;
constexpr size_t kThreadsForOneWatch = 2;
constexpr uint32_t kScanRetryDelayMs = 1000;
// A page of any size is sent while all other scans hold less than this part of their bound.
constexpr size_t kPageAlonePart = 16;

absl::Status EndedEarly(kv::v1::Reason reason, bool maybe_done, const std::string& why) {
  return MakeError(reason, maybe_done ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE, why);
}

absl::Status NodeStops(bool maybe_done) {
  return EndedEarly(kv::v1::REASON_SHUTTING_DOWN, maybe_done,
                    "the node is stopping and did not finish this request");
}

// Only a client that has half-closed the connection sees this error.
absl::Status ClientLeft(bool maybe_done) {
  return EndedEarly(kv::v1::REASON_DEADLINE, maybe_done,
                    "the client closed its side of the connection; keep it open until the answer");
}

// Applies the rule of GrpcScanCall::Charge to a scan whose `own` bytes are already counted.
absl::Status CheckPageFits(Admission* admission, size_t own) {
  const size_t most = admission->BoundOf(RequestKind::kScan).bytes_max;
  const size_t all = admission->UsageOf(RequestKind::kScan).bytes;
  if (all <= most || all < own + most / kPageAlonePart) {
    return absl::OkStatus();
  }
  // Produce and count the same error that a new scan would get.
  return AdmissionTicket(admission, RequestKind::kScan).Enter(0);
}

// What all requests of a server share. Outlives them.
struct DataPort {
  std::string address;
  const Clock* clock = nullptr;
  const HttpConnections* connections = nullptr;
  KeyValueService* service = nullptr;
  Admission* admission = nullptr;
  RequestMethodMetrics* gets = nullptr;
  RequestMethodMetrics* puts = nullptr;
  RequestMethodMetrics* deletes = nullptr;
  RequestMethodMetrics* touches = nullptr;
  RequestMethodMetrics* transactions = nullptr;
  RequestMethodMetrics* pages = nullptr;
  size_t scans_max = 0;
  std::atomic<size_t> scans{0};
  std::unique_ptr<HttpWatches> watches;

  Mutex mutex;
  CondVar call_ended;
  size_t pending_calls ABSL_GUARDED_BY(mutex) = 0;
};

// One call of the service. Shared by the thread that asks and the service's reply, for either may
// leave first; what the CallContext points to lives until both have.
template <class Request, class Response>
class ServiceCall {
 public:
  static constexpr bool kWrites = kMethodOf<Request>.writes();

  ServiceCall(DataPort* port, RequestMethodMetrics* metrics, Request request, std::string peer)
      : port_(port), metrics_(metrics), request_(std::move(request)), peer_(std::move(peer)) {
    MutexLock lock(&port_->mutex);
    ++port_->pending_calls;
  }
  ~ServiceCall() {
    ticket_.reset();  // while the server, and so the admission, is still there
    MutexLock lock(&port_->mutex);
    --port_->pending_calls;
    port_->call_ended.NotifyAll();
  }
  ServiceCall(const ServiceCall&) = delete;
  ServiceCall& operator=(const ServiceCall&) = delete;

  Request& request() { return request_; }

  // Replaces the previous reservation.
  absl::Status Admit(size_t bytes) {
    return ticket_.emplace(port_->admission, RequestKindOf<Request>())
        .Enter(bytes, KeyspaceInHeader(request_));
  }
  void Answered(size_t bytes) { ticket_->Answered(bytes); }

  CallContext Begin(MonotonicTime deadline) {
    observation_.Begin(metrics_, &request_.header(), port_->clock->Now());
    CallContext context;
    context.deadline = deadline;
    context.trace = observation_.trace();
    context.ticket = ticket_ ? &*ticket_ : nullptr;
    context.given_up = given_up_;
    return context;
  }

  // Once after Begin, on any thread.
  void End(absl::StatusOr<Response> answer) {
    observation_.End(answer.status(), *port_->clock, [this] {
      RequestDescription description{.peer = peer_, .header = &request_.header()};
      if constexpr (requires { request_.key(); }) {
        description.key_bytes = request_.key().size();
      }
      return description;
    });
    MutexLock lock(&mutex_);
    answer_ = std::move(answer);
    ended_ = true;
    has_ended_.NotifyOne();
  }

  absl::StatusOr<Response> Await(const HttpConnection& connection) {
    while (true) {
      {
        MutexLock lock(&mutex_);
        if (!ended_) {
          has_ended_.WaitFor(&mutex_, kHttpPollInterval);
        }
        if (ended_) {
          return std::move(answer_);
        }
      }
      const bool is_over = port_->connections->IsOver();
      if (is_over || connection.ClientIsGone()) {
        given_up_->store(true);
        return is_over ? NodeStops(kWrites) : ClientLeft(kWrites);
      }
    }
  }

 private:
  DataPort* const port_;
  RequestMethodMetrics* const metrics_;
  Request request_;
  const std::string peer_;
  const std::shared_ptr<std::atomic<bool>> given_up_ = std::make_shared<std::atomic<bool>>(false);
  std::optional<AdmissionTicket> ticket_;
  RequestObservation observation_;
  Mutex mutex_;
  CondVar has_ended_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::StatusOr<Response> answer_ ABSL_GUARDED_BY(mutex_);
};

// Ends a ServiceCall exactly once, even if the service drops the reply.
template <class Request, class Response>
class ServiceCallReply {
 public:
  using Own = ServiceCall<Request, Response>;
  explicit ServiceCallReply(std::shared_ptr<Own> pending) : pending_(std::move(pending)) {}
  ServiceCallReply(ServiceCallReply&&) noexcept = default;
  ServiceCallReply& operator=(ServiceCallReply&&) = delete;
  ~ServiceCallReply() {
    if (pending_ != nullptr) {
      pending_->End(NodeStops(Own::kWrites));
    }
  }
  void operator()(absl::StatusOr<Response> answer) {
    std::exchange(pending_, nullptr)->End(std::move(answer));
  }

 private:
  std::shared_ptr<Own> pending_;
};

// One request on its thread, from its head until its answer has left.
class DataCall {
 public:
  DataCall(DataPort* port, const HttpConnection* connection, const HttpHead* head)
      : port_(port), connection_(connection), head_(head), begun_(connection->arrived()) {}
  ~DataCall() {
    if (is_scanning_) {
      port_->scans.fetch_sub(1);
    }
  }
  DataCall(const DataCall&) = delete;
  DataCall& operator=(const DataCall&) = delete;

  HttpReply Handle(const HttpBodyReader& body) {
    HttpReply reply = Dispatch(body);
    // A script that keeps what the last answer gave would lose its session with the first error.
    const std::string* const session = head_->Header("quorate-session");
    if (session != nullptr && *session == kHttpLinearizableSession) {
      reply.answer.headers["Quorate-Session"] = *session;  // a write may have begun a new one
    } else if (session != nullptr && !session->empty()) {
      reply.answer.headers.try_emplace("Quorate-Session", *session);
    }
    reply.closes = port_->connections->draining();
    return reply;
  }

 private:
  HttpReply Dispatch(const HttpBodyReader& body) {
    absl::Status valid = CheckHttpFraming(*head_);
    valid.Update(CheckHttpHost(*head_, port_->address));
    if (!valid.ok()) {
      return {.answer = HttpErrorAnswer(valid, /*writes=*/false)};
    }
    auto request = TranslateHttpRequest(*head_);
    if (!request.ok()) {
      HttpAnswer refusal = HttpErrorAnswer(request.status(), /*writes=*/false);
      if (refusal.status == 405) {
        refusal.headers["Allow"] = HttpMethodsOf(head_->target);
      }
      return {.answer = std::move(refusal)};
    }
    request_ = *std::move(request);
    if (auto* get = std::get_if<kv::v1::GetRequest>(&request_.call)) {
      return {.answer = Get(*get)};
    }
    if (auto* put = std::get_if<kv::v1::PutRequest>(&request_.call)) {
      return {.answer = Put(*put, body)};
    }
    if (auto* remove = std::get_if<kv::v1::DeleteRequest>(&request_.call)) {
      return {.answer = Delete(*remove)};
    }
    if (auto* touch = std::get_if<kv::v1::TouchRequest>(&request_.call)) {
      return {.answer = Touch(*touch)};
    }
    if (auto* transact = std::get_if<kv::v1::TransactRequest>(&request_.call)) {
      return {.answer = Transact(*transact, body)};
    }
    if (auto* watch = std::get_if<kv::v1::WatchRequest>(&request_.call)) {
      return watch_.emplace(port_->watches.get(), connection_, std::move(*watch)).Begin(*head_);
    }
    return Scan();
  }

  template <class Response, class Request>
  std::shared_ptr<ServiceCall<Request, Response>> NewServiceCall(RequestMethodMetrics* metrics,
                                                                 const Request& request) {
    auto pending = std::make_shared<ServiceCall<Request, Response>>(port_, metrics, request,
                                                                    connection_->peer());
    held_ = pending;
    return pending;
  }

  // With an error in `allowed` the service is not asked, and the request is counted as refused.
  template <class Request, class Response>
  absl::StatusOr<Response> Ask(const std::shared_ptr<ServiceCall<Request, Response>>& pending,
                               absl::Status allowed) {
    const MonotonicTime now = port_->clock->Now();
    if (port_->connections->draining()) {
      allowed.Update(NodeStops(/*maybe_done=*/false));
    } else if (now - begun_ >= kHttpPollInterval && connection_->ClientIsGone()) {
      allowed.Update(ClientLeft(/*maybe_done=*/false));
    }
    // Without a timeout a scan may take any time, and each of its pages as long as a get.
    const MonotonicTime from = is_scanning_ && !request_.timeout ? now : begun_;
    CallContext context = pending->Begin(from + request_.timeout.value_or(kTimeoutDefault));
    context.caller = connection_->CallerWith(*head_);
    if (context.deadline <= now) {
      allowed.Update(EndedEarly(kv::v1::REASON_DEADLINE, /*maybe_done=*/false,
                                "the timeout passed while the request was queued"));
    }
    if (allowed.ok()) {
      port_->service->Call(context, pending->request(),
                           ServiceCallReply<Request, Response>(pending));
    } else {
      pending->End(std::move(allowed));
    }
    return pending->Await(*connection_);
  }

  HttpAnswer Get(const kv::v1::GetRequest& get) {
    const auto pending = NewServiceCall<kv::v1::GetResponse>(port_->gets, get);
    auto response = Ask(pending, pending->Admit(get.ByteSizeLong()));
    if (!response.ok()) {
      return HttpErrorAnswer(response.status(), /*writes=*/false);
    }
    HttpAnswer answer = HttpGetAnswer(request_.conditions, *std::move(response));
    pending->Answered(answer.body.size());
    return answer;
  }

  template <class Call>
  absl::Status ReadBody(const HttpBodyReader& body, Call* pending, std::string& value) {
    const size_t other_bytes = pending->request().ByteSizeLong();
    const size_t most = head_->chunked ? SIZE_MAX : head_->content_length;
    size_t admitted = std::min(kFirstBodyBytes, most);
    absl::Status status = pending->Admit(other_bytes + admitted);
    if (!status.ok() || !head_->has_body()) {
      return status;
    }
    const MonotonicTime reading_from = port_->clock->Now();
    const bool whole = body([&](std::string_view piece) {
      const size_t bytes = value.size() + piece.size();
      status = CheckHttpBodyBytes(bytes);
      if (status.ok() && bytes > admitted) {
        admitted = std::min(std::max(bytes, 2 * admitted), most);
        status = pending->Admit(other_bytes + admitted);
      }
      if (status.ok()) {
        value += piece;
      }
      return status.ok();
    });
    begun_ += port_->clock->Now() - reading_from;
    if (!whole) {
      status.Update(port_->connections->draining()
                        ? NodeStops(/*maybe_done=*/false)
                        : InvalidField("body", fmt::format("broke off, was malformed or came too "
                                                           "slowly after {} bytes",
                                                           value.size())));
    }
    return status;
  }

  HttpAnswer Put(const kv::v1::PutRequest& put, const HttpBodyReader& body) {
    const auto pending = NewServiceCall<kv::v1::PutResponse>(port_->puts, put);
    // Check the caller first, or an unauthorized body would take capacity from other writes.
    CallContext caller;
    caller.caller = connection_->CallerWith(*head_);
    absl::Status allowed = port_->service->CheckPutCaller(caller, put);
    if (allowed.ok()) {
      allowed = ReadBody(body, pending.get(), *pending->request().mutable_value());
    }
    const auto response = Ask(pending, std::move(allowed));
    return response.ok() ? HttpPutAnswer(request_.conditions, *response)
                         : HttpErrorAnswer(response.status(), /*writes=*/true);
  }

  HttpAnswer Delete(const kv::v1::DeleteRequest& remove) {
    const auto pending = NewServiceCall<kv::v1::DeleteResponse>(port_->deletes, remove);
    const auto response = Ask(pending, pending->Admit(remove.ByteSizeLong()));
    return response.ok() ? HttpDeleteAnswer(*response)
                         : HttpErrorAnswer(response.status(), /*writes=*/true);
  }

  HttpAnswer Touch(const kv::v1::TouchRequest& touch) {
    const auto pending = NewServiceCall<kv::v1::TouchResponse>(port_->touches, touch);
    const auto response = Ask(pending, pending->Admit(touch.ByteSizeLong()));
    const auto detail = DetailOf(response.status());
    if (!touch.has_ttl_ms() && detail && detail->field() == "ttl_ms") {  // in this port's words
      return HttpErrorAnswer(
          InvalidField(
              "ttl",
              "is required, because the keyspace has no default ttl: add ?ttl=30m or ?ttl=never"),
          /*writes=*/true);
    }
    return response.ok() ? HttpTouchAnswer(*response)
                         : HttpErrorAnswer(response.status(), /*writes=*/true);
  }

  HttpAnswer Transact(const kv::v1::TransactRequest& transact, const HttpBodyReader& body) {
    const auto pending = NewServiceCall<kv::v1::BatchResponse>(port_->transactions, transact);
    // As for a put. The keyspaces, and so the grants, are known only from the body.
    absl::Status allowed =
        port_->service->Authenticate(connection_->CallerWith(*head_), "Transact");
    allowed.Update(CheckHttpRequestIdTime(transact.header().request_id(), port_->clock->WallNow()));
    if (allowed.ok()) {
      std::string lines;
      allowed = ReadBody(body, pending.get(), lines);
      allowed = allowed.ok() ? ParseHttpOperations(lines, &pending->request()) : allowed;
    }
    const auto response = Ask(pending, std::move(allowed));
    if (!response.ok()) {
      return HttpErrorAnswer(response.status(), /*writes=*/true);
    }
    HttpAnswer answer = HttpScanAnswer();
    answer.body = HttpTransactLines(pending->request(), *response);
    pending->Answered(answer.body.size());
    return answer;
  }

  absl::Status TakeScanThread() {
    if (is_scanning_) {
      return absl::OkStatus();
    }
    is_scanning_ = port_->scans.fetch_add(1) < port_->scans_max;
    if (is_scanning_) {
      return absl::OkStatus();
    }
    port_->scans.fetch_sub(1);
    kv::v1::ErrorDetail detail;
    detail.set_reason(kv::v1::REASON_QUEUE_FULL);
    detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
    detail.set_retry_delay_ms(kScanRetryDelayMs);
    return MakeError(
        detail, fmt::format("the node is at its limit of {} HTTP scans; wait {} ms and try again",
                            port_->scans_max, kScanRetryDelayMs));
  }

  absl::StatusOr<HttpPiece> NextPage() {
    auto& scan = std::get<kv::v1::ScanRequest>(request_.call);
    const auto pending = NewServiceCall<kv::v1::ScanResponse>(port_->pages, scan);
    absl::Status allowed = TakeScanThread();
    if (allowed.ok()) {
      allowed = pending->Admit(scan.ByteSizeLong());
    }
    ASSIGN_OR_RETURN(const auto page, Ask(pending, std::move(allowed)));
    HttpPiece piece{.bytes = HttpScanLines(page, scan.keys_only())};
    pending->Answered(piece.bytes.size());
    const size_t own = scan.ByteSizeLong() + piece.bytes.size();
    if (absl::Status room = CheckPageFits(port_->admission, own); !room.ok()) {
      held_.reset();
      return room;
    }
    const auto entries = static_cast<uint64_t>(page.entries_size());
    if (!page.next_page_token().empty() && (scan.limit() == 0 || entries < scan.limit())) {
      piece.then = HttpPiece::Then::kMore;
      scan.set_page_token(page.next_page_token());
      scan.set_limit(scan.limit() == 0 ? 0 : scan.limit() - entries);
    }
    return piece;
  }

  // The first page comes before the head, so that a scan that cannot begin has the status for it.
  HttpReply Scan() {
    auto first = NextPage();
    if (!first.ok()) {
      return {.answer = HttpErrorAnswer(first.status(), /*writes=*/false)};
    }
    first_page_ = *std::move(first);
    return {.answer = HttpScanAnswer(), .next_piece = [this] { return NextPiece(); }};
  }

  HttpPiece NextPiece() {
    if (first_page_) {
      return *std::exchange(first_page_, std::nullopt);
    }
    auto page = NextPage();
    if (!page.ok()) {
      return {.bytes = HttpScanErrorLine(page.status()), .then = HttpPiece::Then::kAborted};
    }
    return *std::move(page);
  }

  DataPort* const port_;
  const HttpConnection* const connection_;
  const HttpHead* const head_;
  MonotonicTime begun_;  // when the head was whole, plus the time that the body took
  HttpRequest request_;
  std::shared_ptr<void> held_;  // the last ServiceCall, whose ticket covers the unsent answer
  std::optional<HttpPiece> first_page_;
  bool is_scanning_ = false;
  std::optional<HttpWatchCall> watch_;
};

class HttpDataServerImpl final : public HttpDataServer {
 public:
  HttpDataServerImpl(std::unique_ptr<HttpConnections> connections, const std::string& address,
                     size_t threads, const Clock* clock)
      : connections_(std::move(connections)), threads_(threads) {
    port_.address = address;
    port_.clock = clock;
    port_.connections = connections_.get();
    port_.scans_max = threads / kThreadsForOneScan;
  }
  ~HttpDataServerImpl() override {
    Drain(Duration::zero());
    MutexLock lock(&port_.mutex);
    while (port_.pending_calls != 0) {
      port_.call_ended.Wait(&port_.mutex);
    }
  }

  [[nodiscard]] int port() const override { return connections_->port(); }

  void Start(KeyValueService* service, WatchService* watches, Admission* admission,
             RequestMetrics* metrics) override {
    port_.service = service;
    port_.admission = admission;
    port_.gets = metrics->MethodOf("Get");
    port_.puts = metrics->MethodOf("Put");
    port_.deletes = metrics->MethodOf("Delete");
    port_.touches = metrics->MethodOf("Touch");
    port_.transactions = metrics->MethodOf("Transact");
    port_.pages = metrics->MethodOf("Scan");
    port_.watches = std::make_unique<HttpWatches>(watches, metrics->MethodOf("Watch"), port_.clock,
                                                  threads_ / kThreadsForOneWatch);
    connections_->Start([this](HttpConnection* connection) { return Serve(connection); },
                        [admission] { return admission->IsCrowded(); });
  }

  void EndWatches() override {
    if (port_.watches) {
      port_.watches->open.EndAll();
    }
  }

  void Drain(Duration grace) override {
    EndWatches();
    connections_->Drain(grace);
  }

 private:
  bool Serve(HttpConnection* connection) {
    const auto head = ParseHttpHead(connection->TakeHead());
    if (!head.ok() || connection->LacksTls()) {
      return RefuseHttp(connection, head.ok() ? TlsIsRequired() : head.status());
    }
    DataCall call(&port_, connection, &*head);
    return ExchangeHttp(connection, *head,
                        [&](const HttpBodyReader& body) { return call.Handle(body); });
  }

  const std::unique_ptr<HttpConnections> connections_;
  const size_t threads_;
  DataPort port_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpDataServer>> HttpDataServer::Listen(
    const std::string& address, const HttpConnectionLimits& limits, const Clock* clock,
    NodeTls* tls) {
  ASSIGN_OR_RETURN(auto connections, HttpConnections::Listen(address, limits, clock,
                                                             {.option = "http-data", .tls = tls}));
  return std::make_unique<HttpDataServerImpl>(std::move(connections), address, limits.threads,
                                              clock);
}

}  // namespace quorate
