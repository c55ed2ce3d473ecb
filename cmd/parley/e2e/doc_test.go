// Package e2e contains the end-to-end tests of parley.
//
// The tests run the test binary itself as parley (main_test.go), through pipes or a pseudo-terminal, against servers in
// the test process (servers_test.go). Short command sequences are in testdata/script and run by script_test.go.
package e2e
