#include "server/front/http/http_server.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/status_macros.h"
#include "server/front/http/http_connections.h"
#include "server/front/http/http_exchange.h"
#include "server/front/http/http_request.h"

namespace quorate {
namespace {

constexpr HttpConnectionLimits kPageLimits{
    .threads = 2, .connections_max = 64, .client_timeout = std::chrono::seconds(5)};

HttpAnswer TextPage(int status, std::string text, const char* type = "text/plain; charset=utf-8") {
  return {.status = status, .headers = {{"Content-Type", type}}, .body = std::move(text)};
}

HttpAnswer ReadinessPage(const NodeReadiness& readiness, const char* good, const char* bad) {
  std::string text = readiness.ready() ? fmt::format("{}\n", good) : "";
  for (const NodeReadiness::Cause& cause : readiness.causes) {
    text += fmt::format("{}: {}\n", bad, cause.Text());
  }
  return TextPage(readiness.ready() ? 200 : 503, std::move(text));
}

HttpAnswer PageFor(const HttpHead& head, const HttpConnection& connection,
                   const HttpSources& sources) {
  const bool reads = head.method == "GET" || head.method == "HEAD";
  const std::string path = reads ? head.target.substr(0, head.target.find('?')) : "";
  if (path == "/healthz") {
    return ReadinessPage(sources.health(), "ok", "unhealthy");
  }
  if (path == "/readyz") {
    NodeReadiness readiness = sources.readiness();
    if (head.target == "/readyz?local" || head.target == "/readyz?local=1" ||
        head.target == "/readyz?local=true") {
      std::erase_if(readiness.causes, [](const auto& cause) { return cause.is_lost_contact; });
    } else if (head.target == "/readyz?rebuilt" && readiness.predecessor) {
      readiness.causes.push_back(*readiness.predecessor);
    }
    return ReadinessPage(readiness, "ready", "not ready");
  }
  if (path != "/metrics") {
    return TextPage(404, "this port has GET /healthz, /readyz and /metrics\n");
  }
  if (connection.LacksTls()) {
    return TextPage(403, std::string(TlsIsRequired().message()) + "\n");
  }
  const absl::Status may =
      sources.authorize ? sources.authorize(connection.CallerWith(head)) : absl::OkStatus();
  if (!may.ok()) {
    return HttpErrorAnswer(may, /*writes=*/false);
  }
  return TextPage(200, sources.metrics(), "text/plain; version=0.0.4; charset=utf-8");
}

bool ServePage(HttpConnection* connection, const std::string& address, const HttpSources& sources) {
  const auto head = ParseHttpHead(connection->TakeHead());
  if (!head.ok()) {
    return RefuseHttp(connection, head.status());
  }
  return ExchangeHttp(connection, *head, [&](const HttpBodyReader&) {
    const absl::Status host = CheckHttpHost(*head, address);
    // Probes and scrapers return less often than an idle connection is kept.
    return HttpReply{.answer = host.ok() ? PageFor(*head, *connection, sources)
                                         : HttpErrorAnswer(host, /*writes=*/false),
                     .closes = true};
  });
}

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Listen(const std::string& address,
                                                               const Clock* clock, NodeTls* tls) {
  ASSIGN_OR_RETURN(auto connections, HttpConnections::Listen(address, kPageLimits, clock,
                                                             {.option = "http", .tls = tls}));
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(connections), address));
}

HttpServer::HttpServer(std::unique_ptr<HttpConnections> connections, std::string address)
    : address_(std::move(address)), connections_(std::move(connections)) {}

HttpServer::~HttpServer() = default;

int HttpServer::port() const { return connections_->port(); }

void HttpServer::Start(HttpSources sources) {
  connections_->Start(
      [this, sources = std::move(sources)](HttpConnection* connection) {
        return ServePage(connection, address_, sources);
      },
      /*under_pressure=*/[] { return false; });
}

}  // namespace quorate
