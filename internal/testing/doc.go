// Package testing groups fakes, shared test cases and the tests of the whole repository.
//
// It is test support, so only tests import between it and realnet.
package testing
