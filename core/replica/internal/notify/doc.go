// Package notify sends the chat's alerts to Web Push services.
//
// # Problem
//
// Sending a notification is a side effect outside the cluster, so it cannot be made atomic with a log entry. A leader
// can crash between the request and the record of it. A leader that has been cut off can keep running with old state,
// and might then send a message's text to a device that has since been signed out. Push services can also be slow or
// unavailable for hours. Nevertheless, notifications must not be lost, and must reach only devices that may read the
// message (G18). docs/internals/rules/notifications.md specifies which messages cause an alert.
//
// # Mechanism
//
// The replicated state contains each account's alerts and, for each subscription, the position up to which they have
// been handled. While there are alerts, the leader runs rounds through the subscriptions. For each subscription it
// finds the alerts that are due, combines them into one notification or a summary (content.go), and passes a request
// to the shell. A subscription has at most one such request open, and failures are retried with exponential backoff.
// Each push service has its own limit for open requests, so an unavailable service does not delay the others.
//
// When a service accepts a request, the leader advances the position in memory. Once a second, it commits all positions
// that have moved with chat.Notified.
//
// # Safety
//
// A position never passes an alert that needs sending until the service has accepted it. A new leader continues from
// the committed positions, so a failover can repeat a notification but cannot lose it.
//
// Nothing is queued between the decision and the request. Every round checks permissions, read marks and quiet hours
// against the current state, and the shell starts each request immediately. Only message texts are cached, and an
// edit, an erasure or a snapshot removes them from the cache.
//
// The current state is only meaningful on a current leader, so the notifier sends only while it holds a lease. The
// lease is obtained through a read index, which proves that a majority still followed this leader after the request
// was made. It is measured from that request, so a delayed response cannot extend it. A leader that is cut off
// therefore stops sending within twice replica.Config.HoldCalls.
//
// A cluster that was restored from a backup sends nothing until an operator confirms the restore. Its state is old,
// and the original cluster may still be serving the same devices.
package notify
