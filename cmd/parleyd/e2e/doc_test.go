// Package e2e contains the end-to-end tests of parleyd.
//
// Most tests run the test binary itself as parleyd, so the servers are real processes that can be signalled and killed,
// and they inherit build flags such as -race. Start with process_test.go, which sets up clusters with package proctest.
package e2e
