// Package machinetest contains the tests that boot Debian under QEMU. They follow the manual's instructions using the
// built packages, and simulate power loss. docs/internals/machines.md explains how to run them and what they don't
// cover.
package machinetest
