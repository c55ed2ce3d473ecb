// Package wallclock provides a replica with dates and time zones, and with a date that a majority of the voters' clocks
// has reached.
//
// # Problem
//
// The core is deterministic, so it cannot read a clock or the time zone database. It still needs both for quiet hours
// and for scheduled messages. Moreover, any single wall clock can be wrong. If the leader trusted its own, a clock that
// was a year ahead would send every scheduled message immediately, which cannot be undone, and a clock that was behind
// would delay them all.
//
// # Queries
//
// The replica asks its shell for the date and for time zones with a ClockQuery. Only one query is open at a time, and
// the next query combines everything that was requested in the meantime. LocalTime and Zone return a cached result, or
// report that the result is not known yet. In that case the host is called when the result arrives. LocalTime uses only
// this server's clock, which is sufficient for quiet hours.
//
// # Rounds
//
// Before the leader does something that is bound to a date, it starts a round by asking all voters for their dates.
// Each voter reads its clock after the request arrives. The majority's date is the highest date that a quorum has
// reached in that round, which for three responses from three voters is the median. Once a quorum has responded, the
// leader waits briefly for the remaining voters, because the quorum may include a slow clock.
//
// # Safety
//
// If only a minority of the clocks is wrong, every quorum contains a correct clock. That clock had reached the
// majority's date when it was read, so the date is never in the future. Conversely, when the correct clocks respond
// they form a quorum on their own, so a minority cannot hold the date back.
//
// The leader never extrapolates the majority's date from elapsed time. It uses the monotonic clock only to decide when
// to start another round, so safety does not depend on the rate of any clock. A round's ID contains the leader's term,
// and responses count only in their own round and only for a limited time. A reading from a clock that has since been
// corrected therefore cannot combine with later readings to form a quorum.
package wallclock
