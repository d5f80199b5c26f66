/// The steps of an operator that several scenarios share. Each can throw `violation`.
#pragma once

#include <functional>
#include <string>

#include "test/simulation/accidents/site.hpp"

namespace troupe::test::accidents {

/// Starts the machines in their order, with random pauses.
void start_each(site& place, const machines& group);
/// Cuts the power of some of `group` and starts them again, a few times.
void restart_some(site& place, const machines& group);
void stop_cleanly(site& place, machine& host);
/// Starts the server, and waits until it runs and has read its history.
void start_and_wait(site& place, machine& host);
/// Starts the server, which must end with `reason`.
void expect_refusal(site& place, machine& host, const std::string& reason);
void expect_alarm(site& place, machine& host, const std::string& reason);

/// Runs a command that creates the data directory. In half of the runs the power fails during a
/// first attempt; `after_interruption` then runs if files, but no complete directory, remain.
/// `command` returns an error or an empty text.
void create_directory(site& place, machine& host, const std::function<std::string()>& command,
                      const std::function<void()>& after_interruption = {});
/// Empties the data directory, and restores the backup into it with `create_directory`.
void restore(site& place, machine& host, const backup_copy& saved);

/// Reads the alarms in a random order and does what they say, until none is left. `also` adds to
/// the emptying of a server's data directory.
void follow_advice(site& place, const std::function<void(machine&)>& also = {});
/// The manual's recovery from the loss of a majority, up to the start of the members.
void run_alone_once(site& place, machine& survivor, const std::string& options);

}  // namespace troupe::test::accidents
