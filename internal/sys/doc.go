// Package sys groups the packages that wrap the operating system: disks, networks, time zones and child processes.
//
// It is imported by realnet, and never imports it.
package sys
