// Package autoraise decides when the leader raises the feature level without an operator.
//
// # The problem
//
// A fix that needs a new feature level would never reach a team that doesn't run parleyd upgrade. Raising the level
// rules out a downgrade, however, so it must not happen while the operator may still want to roll back.
//
// # The mechanism
//
// Each server knows how long it has supported its newest level without a break (see Tenure). It is due once that time
// reaches its own waiting period, which is a day by default. A leader that is due polls the members every second, and
// each responds with its Stage. Once all are due, the polls ask for a backup, and once all have one or take none, the
// leader raises the level.
//
// The leader keeps nothing but recent responses, so a new leader continues within one poll. Nothing is replicated or
// stored in the database, and polls go out only if all members have announced the new level. An older version
// therefore never sees anything that it can't read.
//
// # Why a response is current
//
// A response repeats the leader's term and the time of the poll on the leader's own clock. It counts for
// responseLifetime from that time, and not at all if the member has stopped or connected again since, because it may
// have been downgraded. A member that is down therefore delays the raise. A downgrade in the moment between a response
// and the raise can't be ruled out, and locks that server out as it would after parleyd upgrade.
package autoraise
