/// Every decoder of outside bytes, as a function that takes any bytes at all.
#pragma once

#include <span>
#include <string_view>

namespace troupe::fuzz {

// Each returns normally whatever the input is, or ends the process because something that must
// always hold does not: that is a finding. Deterministic: equal input, equal behaviour.

/// The payload of a frame: connect requests, auth packets and every operation, decoded, encoded
/// again independently, and decoded once more.
void jute(std::string_view input);
/// One byte that chooses how the rest is cut: the same frames come out however the stream is cut.
void frames(std::string_view input);
/// A conversation of one client with a connection and a tree: handshake, requests, four-letter
/// words. Two bytes choose how it is cut and how quickly outcomes come back.
void connection(std::string_view input);
/// A script that writes log segments, honest and damaged ones, and then recovers from them.
void journal(std::string_view input);
/// The records of a snapshot, loaded into a tree; or a snapshot file.
void snapshot(std::string_view input);
/// A key file, or a part of a compressed or encrypted file. The first byte chooses which.
void packed_storage(std::string_view input);
/// A snapshot or a log of ZooKeeper. The first byte chooses which, and the compression.
void zookeeper_files(std::string_view input);
/// The envelope of a transaction.
void transaction(std::string_view input);
/// The small files of a data directory: identity, epochs, the mark of a clean end.
void server_files(std::string_view input);
/// A deployment file, and behind zero bytes `--set` arguments.
void deployment(std::string_view input);
/// A SASL users file, auth_to_local rules, a Kerberos principal, or an entry of `super_users`.
void sasl_config(std::string_view input);
/// A zoo.cfg, and after zero bytes its myid, java.env, JAAS file and dynamic file.
void zoo_cfg(std::string_view input);
/// A shared library, as the loader reads it before the dynamic linker does.
void plugin_file(std::string_view input);
/// A line of `troupe shell`.
void shell_line(std::string_view input);
/// The input of `--lines`.
void message_lines(std::string_view input);
/// A request to the HTTP API: lines with the method, the target and eight header values; the body.
void http_api(std::string_view input);
/// The bytes of a connection to the HTTP port.
void http_framing(std::string_view input);
/// The response to a webhook or a health check, and the option `public_url`.
void http_parsers(std::string_view input);
/// The bearer tokens of `gateway.http`.
void tokens_file(std::string_view input);
/// The file of `troupe auth apply`. The leader also gets the input as a document.
void access_file(std::string_view input);
/// The data of a znode of the access policy. Its last line is also a path to look up.
void access_record(std::string_view input);
/// The ids of two x509 ACL entries, on a line each.
void distinguished_name(std::string_view input);
/// The input of `troupe tree-import`.
void tree_lines(std::string_view input);

/// What one end of a connection between servers is sent: while they greet, by somebody who does not
/// know the secret, or after it. Two bytes choose the end, which of the two, and how it is cut.
void peer_link(std::string_view input);
/// A greeting, a refusal or a report of another server.
void peer_greeting(std::string_view input);
/// What the broadcasts of two servers tell each other.
void zab_message(std::string_view input);
/// A member list in ZooKeeper's syntax, or a request about the members.
void member_list(std::string_view input);
/// What a ZooKeeper leader sends an observer, or a list of its transactions. The first byte chooses
/// which, whether SASL comes first, and how the bytes are cut.
void quorum_link(std::string_view input);
/// A vote.
void election_notification(std::string_view input);
/// A call of a recipe on its way to the leader's server, or its answer.
void recipe_message(std::string_view input);

/// A native client: a script of messages, or a stream of bytes. The first byte chooses which, and
/// how it is cut.
void native(std::string_view input);

struct target {
  std::string_view name;
  void (*run)(std::string_view input);
};
std::span<const target> targets() noexcept;

}  // namespace troupe::fuzz
