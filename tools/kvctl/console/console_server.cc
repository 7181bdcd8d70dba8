#include "tools/kvctl/console/console_server.h"

#include <httplib.h>
#include <sys/socket.h>

#include <chrono>
#include <utility>

#include "common/random.h"
#include "common/tls/token.h"
#include "fmt/format.h"
#include "proto/json_lines.h"
#include "tools/kvctl/console/limited_server.h"
#include "tools/kvctl/console/page_files.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kConsoleRequestBytesMax = size_t{64} << 10;
constexpr size_t kConsoleThreads = 16;

// With the charset, the library does not compress scripts and JSON, which is slow and needless.
void AnswerWithJson(int status, const Json& json, httplib::Response* response) {
  response->status = status;
  response->set_content(json.dump(-1, ' ', false, Json::error_handler_t::replace),
                        "application/json; charset=utf-8");
}

// Refuses a request before its body is read. The files of the page need no token: they hold no
// data.
bool RefuseStranger(const httplib::Request& request, int port, const std::string& token,
                    httplib::Response* response) {
  const std::string host = request.get_header_value("Host");
  const std::string suffix = port == 80 ? "" : fmt::format(":{}", port);
  if ((host != "127.0.0.1" + suffix && host != "localhost" + suffix) ||
      (request.has_header("Origin") && request.get_header_value("Origin") != "http://" + host)) {
    AnswerWithJson(
        403,
        ErrorJson(
            "refused",
            fmt::format("the console serves only its own page, at http://127.0.0.1:{}", port)),
        response);
    return true;
  }
  if (request.has_header("Range")) {  // the library would build thousands of copies of a file
    AnswerWithJson(416, ErrorJson("usage", "the console serves only whole files"), response);
    return true;
  }
  if (request.has_header("Content-Encoding")) {  // it could unpack to any size
    AnswerWithJson(415, ErrorJson("usage", "the console takes no compressed requests"), response);
    return true;
  }
  // Hashes are compared, so that the time taken says nothing about the token.
  if (request.method != "GET" &&
      HashOfToken(request.get_header_value("Authorization")) != HashOfToken("Bearer " + token)) {
    AnswerWithJson(
        401,
        ErrorJson(
            "wrong-token",
            "the token is missing or from another run: open the whole URL that kvctl printed"),
        response);
    return true;
  }
  return false;
}

void ServePageFile(const httplib::Request& request, httplib::Response& response) {
  const std::string name = request.path == "/" ? "index.html" : request.path.substr(1);
  const auto file = PageFile(name);
  if (!file) {
    AnswerWithJson(404, ErrorJson("usage", "the console has no such file"), &response);
    return;
  }
  const char* const type = name.ends_with(".js")    ? "application/javascript"
                           : name.ends_with(".css") ? "text/css"
                           : name.ends_with(".svg") ? "image/svg+xml"
                                                    : "text/html";
  response.set_content(std::string(*file), fmt::format("{}; charset=utf-8", type));
}

void ServeCall(const ConsoleCall& call, const httplib::Request& request,
               httplib::Response* response) {
  if (!IsJsonWithin(request.body)) {
    AnswerWithJson(400,
                   ErrorJson("usage", "the request is nested too deeply, or has too many values"),
                   response);
    return;
  }
  try {
    AnswerWithJson(200, call(Json::parse(request.body)), response);
  } catch (const Json::exception& error) {
    AnswerWithJson(400, ErrorJson("usage", error.what()), response);
  }
}

}  // namespace

Json ErrorJson(std::string_view reason, std::string_view message) {
  return {{"error", {{"reason", reason}, {"outcome", "not-done"}, {"message", message}}}};
}

Json ErrorJson(const client::Result& failed) {
  Json json = ErrorJson(ReasonName(failed.reason), std::string(failed.status.message()));
  json["error"]["outcome"] = OutcomeName(failed.outcome);
  return json;
}

ConsoleServer::ConsoleServer() : server_(NewLimitedServer(2 * kConsoleRequestBytesMax)) {}

ConsoleServer::~ConsoleServer() {
  if (thread_.joinable()) {
    server_->stop();
    thread_.join();
  }
}

absl::StatusOr<std::unique_ptr<ConsoleServer>> ConsoleServer::Start(uint16_t port,
                                                                    ConsoleCalls calls) {
  std::unique_ptr<ConsoleServer> console(new ConsoleServer());
  httplib::Server& server = *console->server_;
  // The default is SO_REUSEPORT, with which two consoles would share a port.
  server.set_socket_options([](int socket) {
    const int on = 1;
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  });
  const int bound = port == 0                                ? server.bind_to_any_port("127.0.0.1")
                    : server.bind_to_port("127.0.0.1", port) ? port
                                                             : -1;
  if (bound <= 0) {
    return absl::UnavailableError(
        fmt::format("cannot listen on 127.0.0.1:{}; choose another --port", port));
  }
  const std::string token = fmt::format("{:016x}{:016x}", KernelSeed(), KernelSeed());
  console->url_ = fmt::format("http://127.0.0.1:{}/#token={}", bound, token);
  server.new_task_queue = [] { return new httplib::ThreadPool(kConsoleThreads); };
  server.set_payload_max_length(kConsoleRequestBytesMax);
  server.set_default_headers(
      {{"Content-Security-Policy",
        "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
       {"X-Content-Type-Options", "nosniff"},
       {"Cache-Control", "no-store"}});
  server.set_pre_routing_handler(
      [bound, token](const httplib::Request& request, httplib::Response& response) {
        return RefuseStranger(request, bound, token, &response)
                   ? httplib::Server::HandlerResponse::Handled
                   : httplib::Server::HandlerResponse::Unhandled;
      });
  server.Get("/[a-z.]{0,32}", ServePageFile);
  for (auto& [name, call] : calls) {
    server.Post("/api/" + name, [answer = std::move(call)](const httplib::Request& request,
                                                           httplib::Response& response) {
      ServeCall(answer, request, &response);
    });
  }
  console->thread_ = std::thread([&server] { server.listen_after_bind(); });
  while (!server.is_running()) {  // or it could not be stopped
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return console;
}

}  // namespace quorate::kvctl
