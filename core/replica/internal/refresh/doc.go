// Package refresh signs out users who have been removed at the SSO provider.
//
// # Problem
//
// A Parley session lasts much longer than the SSO sign-in that created it, and a provider does not necessarily tell
// Parley when it removes a user. The leader therefore exchanges each linked account's refresh token periodically, by
// default once an hour. This is harder than it looks, for two reasons. A provider may accept each token only once, so
// losing a response can lose the session. And no single error proves that a user has left: providers reject removed
// users with all kinds of errors, and some return invalid_grant for everyone while their directory is unavailable.
// Trusting every rejection would turn such an outage into a sign-out of the whole team.
//
// # Renewal
//
// The tokens and their due times are part of the replicated state. The leader creates a job for each token that is
// due, and asks the shell to exchange the token. When the response arrives, the leader immediately proposes it as a
// log entry. It repeats the proposal until the entry is applied, and does not request the token again in the meantime.
// The entry names the version of the token that it replaces, so a duplicate or late entry has no effect.
//
// Until that entry is committed, the new token exists only in the leader's memory. To limit what a crash can lose, at
// most Limits.Refreshes jobs are open at a time, and the leader starts no request while its log cannot accept the result.
// A cluster that was restored from a backup sends no requests until an operator confirms the restore, because a test
// restore must not use up the tokens of the live cluster.
//
// # Outage checks
//
// A rejection does not end a session. It starts an outage check, in which the leader renews the tokens of other
// accounts early. These accounts are the canaries. If their renewals succeed, the leader requests the rejected token
// again, and only this second rejection is final. If no canary succeeds, or if several rejected accounts outnumber the
// canaries, the leader assumes an outage and tries again later. Errors other than invalid_grant, and all rejections
// that began during an outage, must normally also persist for a whole refresh interval.
//
// # Safety
//
// One outage cannot cause both rejections, because the provider demonstrably worked between them. The order is
// established by request IDs instead of clocks: a canary counts only if its request started after the outage check
// began, and a rejection is final only if its request started after the canaries had responded. Evidence is not
// replicated, so a new leader runs its own outage check. This is the SSO guarantee (G22).
//
// Three cases need no canary. The provider may have announced the end of the session, through a logout or an expiry.
// A team's only linked account cannot have a canary, so it is signed out after a whole interval of invalid_grant.
// Finally, the setting unconfirmed-max limits how long any session survives without a successful renewal.
package refresh
