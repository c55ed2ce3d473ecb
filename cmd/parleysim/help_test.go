package main

import (
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
)

// Every command that takes arguments has an example, and every example parses.
func TestHelpExamplesParse(t *testing.T) {
	for _, fault := range hinttest.ExampleProblems(func() *cobra.Command { return newRoot(stdio{}) }) {
		t.Error(fault)
	}
}
