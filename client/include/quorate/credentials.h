// With what a Client tells nodes from others, and proves who it is.
#ifndef QUORATE_CREDENTIALS_H_
#define QUORATE_CREDENTIALS_H_

#include <string>

namespace quorate::client {

// Names of files, the first three in PEM. What they hold a second before a connection is made
// counts for it, so they can be replaced under a running program. None is named: plaintext.
struct Credentials {
  // The authorities that are trusted. With it every connection is TLS, and only to who shows a
  // node's certificate from one of them, at whichever address.
  std::string ca_file{};
  // The client's own certificate and its key: both or neither. Nodes refuse one that they do not
  // trust.
  std::string cert_file{};
  std::string key_file{};
  // Holds a user's token (quorate/access.h), which then says who the client is. Needs ca_file. What
  // it holds counts for requests from a second later on.
  std::string token_file{};
};

}  // namespace quorate::client

#endif  // QUORATE_CREDENTIALS_H_
