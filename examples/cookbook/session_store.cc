// Sessions that end at logout, or 30 minutes after their last use: a key with a ttl for each.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <random>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr auto kIdleMax = 30min;

// 128 bits from the system, which nobody can guess.
std::string NewToken() {
  std::random_device system("/dev/urandom");
  std::string token;
  while (token.size() < 32) {
    token += "0123456789abcdef"[system() % 16];
  }
  return token;
}

// Hand the token out only if this is done. Unknown: nobody has the token, and the key expires.
qc::Result LogIn(const qc::Keyspace& sessions, const std::string& token, const std::string& user) {
  return sessions.Put(token, user, {.condition = qc::Condition::IfAbsent(), .ttl = kIdleMax});
}

// The session's user. absent(): logged out. Any other failure says nothing of the session.
qc::GetResult Visit(const qc::Keyspace& sessions, const std::string& token) {
  qc::GetResult session = sessions.Get(token);
  // At most one write a minute. A Put would bring back a session that has just ended; a Touch
  // cannot. If it is not done, or unknown, the next visit makes up for it.
  if (session && session.ttl < kIdleMax - 1min) {
    (void)sessions.Touch(token, {.ttl = kIdleMax});
  }
  return session;
}

// Say "logged out" only if this is done. Else call it again: twice does no harm.
qc::Result LogOut(const qc::Keyspace& sessions, const std::string& token) {
  return sessions.Delete(token);
}

// The demonstration ends at what is not done, or unknown, and says which.
void Must(const qc::Result& result) {
  if (!result) {
    std::cerr << result << "\n";
    std::_Exit(1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      qc::Client::Connect({.endpoints = {argc == 2 ? argv[1] : ""}, .default_timeout = 1min});
  if (!client.ok()) {
    std::cerr << "usage: session_store HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-sessions", {}));
  const qc::Keyspace sessions = (*client)->keyspace("cookbook-sessions");

  const std::string anna = NewToken();
  Must(LogIn(sessions, anna, "anna"));
  Must(sessions.Touch(anna, {.ttl = 10min}));  // as if 20 minutes had passed
  std::cout << "visit: " << Visit(sessions, anna).value << "\n";
  std::cout << "prolonged: " << (sessions.Get(anna).ttl > 10min ? "yes" : "no") << "\n";
  Must(LogOut(sessions, anna));
  std::cout << "after logout: " << Visit(sessions, anna).reason << "\n";

  const std::string ben = NewToken();
  Must(LogIn(sessions, ben, "ben"));
  Must(sessions.Touch(ben, {.ttl = 100ms}));  // as if he had been away
  for (const auto& event : sessions.Watch({.key = ben})) {
    if (!event.ok() || sessions.Get(ben).absent()) {
      break;
    }
  }
  std::cout << "after idling: " << Visit(sessions, ben).reason << "\n";
}
