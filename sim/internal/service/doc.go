// Package service simulates what a server reaches outside its cluster: attachment volumes and buckets, push services, the
// mail relay and the identity provider. Each service registers with the cluster, and enforces the deadlines by which its
// work must finish after all faults have healed.
package service
