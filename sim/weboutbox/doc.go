// Package weboutbox has only tests. They run realnet/web/page/net/outbox.js, as browsers get it, in goja against session.Table.
//
// Tabs share a box and die. Calls and replies are lost, late and out of order. Users correct texts, also too late.
// Depending on the seed, a world also has lost storage, a second box for the same device, devices that are fenced or closed,
// restores from a backup, and cancelled commands.
//
// failover_test.go runs realnet/web/page/net/failover.js the same way, against servers that die, freeze or lose their majority.
// drift_test.go runs it with connection.js and servers.js beside their model in Go, package pagerules.
// outage_test.go runs outage.js, which decides how long a question waits for the next server.
package weboutbox
