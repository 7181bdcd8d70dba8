#include "server/front/http/http_data_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <variant>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/entry/incoming_request.h"
#include "server/front/http/http_answer.h"
#include "server/front/http/http_exchange.h"
#include "server/front/http/http_request.h"
#include "server/front/http/http_transact.h"
#include "server/front/http/http_watch_call.h"
#include "server/front/scan_pages.h"

namespace quorate {
namespace {

// A body is admitted as it arrives, in steps that double from this size. Bytes that are only
// announced use no memory, and must not take capacity from other requests.
constexpr size_t kFirstBodyBytes = size_t{16} << 10;
constexpr size_t kThreadsForOneScan = 4;
constexpr size_t kThreadsForOneWatch = 2;
constexpr uint32_t kScanRetryDelayMs = 1000;

absl::Status EndedEarly(kv::v1::Reason reason, bool maybe_done, const std::string& why) {
  return MakeError(reason, maybe_done ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE, why);
}

// Only a client that has half-closed the connection sees this error.
absl::Status ClientLeft(bool maybe_done) {
  return EndedEarly(kv::v1::REASON_DEADLINE, maybe_done,
                    "the client closed its side of the connection; keep it open until the answer");
}

// What all requests of a server share. Outlives them.
struct DataPort {
  std::string address;
  const Clock* clock = nullptr;
  const HttpConnections* connections = nullptr;
  KeyValueService* service = nullptr;
  RequestEntry* entry = nullptr;
  size_t scans_max = 0;
  std::atomic<size_t> scans{0};
  std::unique_ptr<HttpWatches> watches;

  Mutex mutex;
  CondVar call_ended;
  size_t pending_calls ABSL_GUARDED_BY(mutex) = 0;
};

// One call of the service, for which a thread waits. Either of them may leave first.
template <class Request, class Response = ResponseOf<Request>>
class ServiceCall final : public IncomingRequest<Request> {
 public:
  ServiceCall(DataPort* port, const Request& request)
      : IncomingRequest<Request>(port->entry, MethodOf(port->entry), request), port_(port) {
    MutexLock lock(&port_->mutex);
    ++port_->pending_calls;
  }
  ~ServiceCall() {
    this->ticket().reset();  // while the server, and so the entry, is still there
    MutexLock lock(&port_->mutex);
    --port_->pending_calls;
    port_->call_ended.NotifyAll();
  }

  absl::StatusOr<Response> Run(RequestArrival arrival, const HttpConnection& connection) {
    constexpr bool kWrites = kMethodOf<Request>.writes();
    const auto given_up = arrival.given_up = std::make_shared<std::atomic<bool>>(false);
    this->Enter(std::move(arrival), port_->service);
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
        given_up->store(true);
        return is_over ? NodeStoppingError(kWrites) : ClientLeft(kWrites);
      }
    }
  }

 private:
  static EntryMethod MethodOf(RequestEntry* entry) {
    EntryMethod method = entry->MethodFor<Request>();
    method.front_charges_response = true;
    return method;
  }

  void Respond(absl::StatusOr<Response>&& response) override {
    MutexLock lock(&mutex_);
    answer_ = std::move(response);
    ended_ = true;
    has_ended_.NotifyOne();
  }

  DataPort* const port_;
  Mutex mutex_;
  CondVar has_ended_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::StatusOr<Response> answer_ ABSL_GUARDED_BY(mutex_);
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

  template <class Request>
  std::shared_ptr<ServiceCall<Request>> NewServiceCall(const Request& request) {
    auto pending = std::make_shared<ServiceCall<Request>>(port_, request);
    held_ = pending;
    return pending;
  }

  // With an error in `allowed` the service is not asked, and the request is counted as refused.
  template <class Request, class Response>
  absl::StatusOr<Response> Ask(const std::shared_ptr<ServiceCall<Request, Response>>& pending,
                               absl::Status allowed = absl::OkStatus()) {
    const MonotonicTime now = port_->clock->Now();
    if (port_->connections->draining()) {
      allowed.Update(NodeStoppingError(/*maybe_done=*/false));
    } else if (now - begun_ >= kHttpPollInterval && connection_->ClientIsGone()) {
      allowed.Update(ClientLeft(/*maybe_done=*/false));
    }
    // Without a timeout a scan may take any time, and each of its pages as long as a get.
    const MonotonicTime from = is_scanning_ && !request_.timeout ? now : begun_;
    const MonotonicTime deadline = from + request_.timeout.value_or(kTimeoutDefault);
    if (deadline <= now) {
      allowed.Update(EndedEarly(kv::v1::REASON_DEADLINE, /*maybe_done=*/false,
                                "the timeout passed while the request was queued"));
    }
    return pending->Run({.caller = connection_->CallerWith(*head_, request_.region),
                         .deadline = deadline,
                         .refusal = std::move(allowed)},
                        *connection_);
  }

  HttpAnswer Get(const kv::v1::GetRequest& get) {
    const auto pending = NewServiceCall(get);
    auto response = Ask(pending);
    if (!response.ok()) {
      return HttpErrorAnswer(response.status(), /*writes=*/false);
    }
    HttpAnswer answer = HttpGetAnswer(request_.conditions, *std::move(response));
    pending->ticket()->Answered(answer.body.size());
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
                        ? NodeStoppingError(/*maybe_done=*/false)
                        : InvalidField("body", fmt::format("broke off, was malformed or came too "
                                                           "slowly after {} bytes",
                                                           value.size())));
    }
    return status;
  }

  HttpAnswer Put(const kv::v1::PutRequest& put, const HttpBodyReader& body) {
    const auto pending = NewServiceCall(put);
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
    const auto response = Ask(NewServiceCall(remove));
    return response.ok() ? HttpDeleteAnswer(*response)
                         : HttpErrorAnswer(response.status(), /*writes=*/true);
  }

  HttpAnswer Touch(const kv::v1::TouchRequest& touch) {
    const auto response = Ask(NewServiceCall(touch));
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
    const auto pending = NewServiceCall(transact);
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
    pending->ticket()->Answered(answer.body.size());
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
    return RefusalToRetry(
        kv::v1::REASON_QUEUE_FULL, kScanRetryDelayMs,
        fmt::format("the node is at its limit of {} HTTP scans", port_->scans_max));
  }

  absl::StatusOr<HttpPiece> NextPage() {
    auto& scan = std::get<kv::v1::ScanRequest>(request_.call);
    const auto pending = NewServiceCall(scan);
    ASSIGN_OR_RETURN(const auto page, Ask(pending, TakeScanThread()));
    HttpPiece piece{.bytes = HttpScanLines(page, scan.keys_only())};
    if (absl::Status room = pending->ticket()->ChargePage(piece.bytes.size()); !room.ok()) {
      held_.reset();
      return room;
    }
    if (AdvanceScan(page, &scan)) {
      piece.then = HttpPiece::Then::kMore;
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

  void Start(KeyValueService* service, WatchService* watches, RequestEntry* entry) override {
    port_.service = service;
    port_.entry = entry;
    port_.watches = std::make_unique<HttpWatches>(watches, entry, threads_ / kThreadsForOneWatch);
    connections_->Start([this](HttpConnection* connection) { return Serve(connection); },
                        [entry] { return entry->admission().IsCrowded(); });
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
    NodeTls* tls, const LocalAccounts* accounts) {
  ASSIGN_OR_RETURN(
      auto connections,
      HttpConnections::Listen(address, limits, clock,
                              {.option = "http-data", .tls = tls, .accounts = accounts}));
  return std::make_unique<HttpDataServerImpl>(std::move(connections), address, limits.threads,
                                              clock);
}

}  // namespace quorate
