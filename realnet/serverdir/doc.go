// Package serverdir creates, reads and replaces a server's data directory. It has everything that identifies a server:
// the cluster's initial configuration (Birth), the server's own configuration (Home), the members and their keys.
//
// To found a cluster, pass the result of NewBirth to CreateHome for each server, and open the directories with
// realnet.OpenServer. Package realnet/offline reads the store of a stopped server.
//
// This package carries no compatibility promise: any release may change, move or remove it.
package serverdir
