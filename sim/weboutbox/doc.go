// Package weboutbox contains only tests. They run realnet/web/page/net/outbox.js, exactly as it is served to browsers,
// in goja against session.Table.
//
// Tabs share an outbox and crash. Calls and replies are lost, delayed and reordered. Users edit their messages,
// sometimes too late. Depending on the seed, a run also includes lost storage, a second outbox for the same device,
// fenced or closed devices, restores from a backup, and cancelled commands.
//
// failover_test.go runs realnet/web/page/net/failover.js in the same way, against servers that crash, freeze or lose
// their majority. model_comparison_test.go runs failover.js, connection.js and servers.js side by side with their Go
// model, package webfailover. outage_test.go runs outage.js, which decides how long a query waits for the next server.
package weboutbox
