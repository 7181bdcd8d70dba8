#ifndef SERVER_FRONT_RESP_CONNECTION_H_
#define SERVER_FRONT_RESP_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "server/front/client_socket.h"
#include "server/front/resp/session.h"
#include "server/runtime/socket_loop.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate::resp {

// Moves bytes between a non-blocking socket and its Session. The server owns it, and uses it only
// on its loop.
//
// It ends by shutting down its sending side and discarding input for a while. Closing a socket with
// unread input would reset it, and the client would lose the last replies.
class Connection {
 public:
  // What the connections of a loop share. It outlives them.
  struct Context {
    Port* port = nullptr;
    SocketLoop* loop = nullptr;
    NodeTls* tls = nullptr;                   // null: plaintext
    const LocalAccounts* accounts = nullptr;  // null: every account
    // The time to authenticate, and to read the replies of a connection that is ending.
    Duration client_timeout{};
    std::function<void(uint64_t key)> closed{};  // it destroys the connection later
  };

  // It owns `descriptor`.
  Connection(const Context* context, uint64_t key, int descriptor);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void OnReady(uint32_t events);
  // Checks the timeouts and the port's buffers. Call it every kTickInterval.
  void Tick();
  // Answers what has arrived, and ends the connection.
  void Stop();

  static constexpr Duration kTickInterval = std::chrono::milliseconds(250);

 private:
  void Read();
  Session& BeginSession();
  // Sends what it can, and chooses the events to wait for.
  void Update();
  void Write();
  void Linger();
  void Close();

  const Context* const context_;
  const uint64_t key_;
  ClientSocket socket_;
  std::unique_ptr<Session> session_;  // null until the first data, which follows the handshake
  std::optional<uint32_t> events_;
  bool input_ended_ = false;
  bool closed_ = false;
  // These count ticks, so that a pause of the node is not held against the client.
  Duration silent_{};   // since the last input
  Duration unread_{};   // since the last of the waiting output was taken
  Duration stalled_{};  // without room for input, and with nothing that would make some
  Duration unauthenticated_{};
  Duration lingered_{};
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_CONNECTION_H_
