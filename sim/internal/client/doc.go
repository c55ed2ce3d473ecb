// Package client simulates users and their clients. Each [Client] runs the production session and watch machines with an
// outbox, a feed and a script of operations. A [Pool] holds a run's clients and their connections to the servers.
// Importers, webhook senders and bots are clients too. Package workload defines what each operation does.
package client
