// Package logsurvey keeps a restarted server from undoing commits that its disk has forgotten.
//
// # The problem
//
// Raft assumes that a server remembers what it saved. A server restored from a disk snapshot does not, and together
// with a lagging follower it can outvote the only server that has the latest commits. Its peers can't always prove the
// rollback: a leader may commit without its own disk, so a log that is too short also follows an ordinary crash.
//
// # The mechanism
//
// After every start, a server asks each peer for its term and the end of its log. It then behaves as if it had made
// every promise that those reports allow: it adopts the highest term, does not vote in that term, and supports only
// candidates (including itself) whose logs are as recent as each report. The survey ends once the server has caught up
// with a leader.
//
// # Why it is safe
//
// Every commit and every election involved a quorum. Unless this server was a quorum by itself, another member of that
// quorum still remembers it, and that member's report replaces the lost memory. The server need not wait for peers
// that can't form a quorum with it, because then a member of every earlier quorum has already reported. The survey only
// withholds votes and ignores messages, so it cannot harm a cluster in which no disk was rolled back.
//
// # Why it is live
//
// The server stops waiting for a peer that stays silent, so a majority can start without the rest. It doesn't wait at
// all for a peer that refuses connections, provided that a second server confirms it or none is available to ask: one
// refusal may be a broken link.
//
// A peer with a longer log may be unable to win, so entries that it doesn't know to be committed count for a limited
// time. Committed entries count indefinitely, because without a rollback no candidate can win without them anyway.
//
// # Skipping the wait
//
// With one of three voters switched off, every restart would wait for it. A peer's failure to reach that voter proves
// nothing: the voter may have been talking to the restarted server all along, or may have returned and committed with it
// just before the rollback. Only the restarted server's previous run could know, so that run leaves a record with
// its peers in advance (see Promises).
//
// Once enough voters have been silent for long enough, a server sends every other voter a promise: "I have heard
// nothing from these voters since my log ended here, and I will ignore them for the next ten seconds." It renews the
// promise several times a second. When an absent voter returns, the server withdraws the promise, and ignores that
// voter until every holder has confirmed the withdrawal or the promise has expired. A holder returns the promise with
// its report, but only to the next run of the sender that it hears, and only if the promise has not expired by then.
//
// The survey skips the silent peers if all other voters have reported and returned a promise about every silent voter,
// and if the candidate's log is as recent as each report and each promise. This is safe for the following reasons:
//
//   - A quorum that includes a reporter is covered by that report, as above. Any other quorum consists of this server
//     and absent voters, one of which leads, so this server must have accepted a message from an absent voter.
//   - If it did so before the promise, the promise's term and log position cover the result. The length of the silence
//     is irrelevant to safety, and so is whether this server was the leader.
//   - It can't have done so later, because the promise was still in force when the current run contacted the holder.
//     The holder counts from a time of its own that the promise echoes, so delays only shorten the promise. A holder's
//     clock stops if its machine is suspended, so the restarted server also checks the promise's age on its own wall
//     clock.
//   - A run in between would have voided the promise by contacting any holder. A server saves the list of absent voters
//     before it makes a promise, so a run that reaches no holder still ignores those voters until the promise has
//     expired. If the list is missing or unreadable, the run ignores all peers until every voter has responded or the
//     promise has expired.
//   - The set of voters can't have changed unnoticed, because a change needs a quorum of the old set. If a report has a
//     newer configuration, the wait stays. Learners belong to no quorum, so they neither hold promises nor appear in
//     them.
//
// In every other case the wait stays: if a holder has restarted or was cut off, if the
// restart outlasts the promise, or if this server is a quorum by itself. A slow restart can't be distinguished from a
// partition in which the absent voter returned.
//
// The price is that an absent voter is ignored for up to ten seconds if it returns just after a holder has stopped or
// failed. A server therefore makes no promise while all absent voters refuse its connections, because the survey
// doesn't wait for those anyway. Nor does it make a promise unless it forms a quorum with the holders, which rules out
// an even number of voters. Otherwise a run that has lost the saved list could finish its survey without any holder.
//
// # Limits
//
// These time limits favour availability. A commit can still be lost if every server that remembers it is down or stays
// unreachable, or if those servers don't know that it is committed and fail to win an election in time.
//
// A promise can be broken only by a run that doesn't inherit it, because the saved list was rolled back or because
// the server was downgraded. That run must also start and be rolled back within the promise's ten seconds, and
// must skip its own wait for the holders without contacting them. A server does that only if a firewall makes
// every holder appear to be down. Without promises, the following run would have waited for the absent voters.
package logsurvey
